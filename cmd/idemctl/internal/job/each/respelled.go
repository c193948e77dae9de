package each

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/verdict"
)

// The values of --on-respelled.
const (
	failRespelled = "fail"
	sameRespelled = "same"
	newRespelled  = "new"
)

// lookUpRespelled is lookUp for an item that its own key would let run. version is that of its retryable record, or 0.
func (b *batch) lookUpRespelled(it item, version uint64) (o itemOutcome, err error) {
	earlier, err := b.earlierSpelling(it)
	switch {
	case err != nil:
		return o, fmt.Errorf("compare a new key with the earlier keys of the scope: %w", err)
	case earlier == nil:
		return o, nil
	case b.flags.onRespelled == failRespelled:
		o = itemOutcome{status: itemFailed, expires: earlier.ExpiresAt, heldBy: earlier}
	case b.inherited.Has(earlier.Key.ID):
		o = itemOutcome{status: itemFailed, expires: earlier.ExpiresAt, reason: fmt.Sprintf(
			"not run, because another row of the file is already taken as the same row as %q: pass --on-respelled new to run it", earlier.Key.ID)}
	case job.ActionOn(b.store, &earlier.Record) == verdict.Replay:
		return b.inherit(it, version, earlier.Record)
	default: // the record is not copied, so that there is only one to resolve or purge
		if o = b.found(&earlier.Record); o.status == itemInterrupted && b.flags.OnInterrupted == job.RerunInterrupted {
			return itemOutcome{}, nil
		}
		o.reason = fmt.Sprintf("under its earlier key %s: %s", earlier.Key, o.reason)
		return o, nil
	}
	o.notStarted = version == 0
	return o, nil
}

// similarRecord is a record whose key resembles that of a row.
type similarRecord struct {
	idem.Record
	cells likeness
}

// likeness is how the cells of a row outside its key compare with a record, from least to most alike.
type likeness int

const (
	otherRow likeness = iota // at least two cells of plain text differ, and none matches; one alone may have been corrected
	cellsDiffer
	cellsUnknown
	cellsMatch
)

// earlierSpelling returns a record that would keep the row from running if its key were spelled as before, or nil. Of several,
// it prefers the one that is most like the row, and then the latest spelling.
func (b *batch) earlierSpelling(it item) (earlier *similarRecord, err error) {
	if !b.checksSpellings() {
		return nil, nil
	}
	if b.list.gone == nil {
		if err := b.indexGoneKeys(); err != nil {
			return nil, err
		}
	}
	ids, err := b.list.gone.Like(it.values)
	if len(ids) == 0 {
		return nil, err
	}
	fp, err := idem.NewFingerprint(b.store.Secret(), rowInput(it))
	if err != nil {
		return nil, err
	}
	for _, id := range slices.DeleteFunc(ids, b.listed.Has) {
		rec, err := b.holder(b.starting, id)
		if err != nil {
			return nil, err
		} else if rec == nil {
			continue
		}
		cells := compareCells(it, fp, rec.Fingerprint)
		better := earlier == nil || cells > earlier.cells || cells == earlier.cells && kind.IsRespelled(earlier.Note)
		if better && (cells != otherRow || b.flags.onRespelled == sameRespelled) {
			earlier = &similarRecord{*rec, cells}
		}
	}
	return earlier, nil
}

// compareCells compares a row, whose fingerprint is fp, with a recorded one.
func compareCells(it item, fp, recorded idem.Fingerprint) likeness {
	known, changed := recorded.Names(), recorded.Diff(fp)
	if slices.Contains(changed, job.ArgvPart) { // that part of every row is the same, so the fingerprints are not comparable
		return cellsUnknown
	}
	var matches, differs, textMatches bool
	otherTexts := make(map[string]bool) // by value, because the command may name one cell in two ways
	for _, cell := range it.columns {
		switch {
		case slices.Contains(it.keyParts, cell.Name) || !slices.Contains(known, cell.Name):
		case !slices.Contains(changed, cell.Name):
			matches, textMatches = true, textMatches || items.IsText(cell)
		case items.IsText(cell):
			otherTexts[string(cell.Data)] = true
			fallthrough
		default:
			differs = true
		}
	}
	switch {
	case len(otherTexts) >= 2 && !textMatches:
		return otherRow
	case differs:
		return cellsDiffer
	case matches:
		return cellsMatch
	}
	return cellsUnknown
}

// checksSpellings reports whether a record can hold back a row with a similar key.
func (b *batch) checksSpellings() bool {
	return b.list.table != nil && b.flags.onRespelled != newRespelled
}

// indexGoneKeys indexes the keys of the scope that are not known to be in the table. Of a pipe, only the rows so far are known.
func (b *batch) indexGoneKeys() error {
	b.list.gone = b.list.table.NewSpellings()
	file := b.list.again()
	if file != nil {
		defer func() { b.listed = items.IDSet{} }() // the index excludes them all
	}
	return b.scanHolders(b.starting, func(rec *idem.Record) error {
		if file != nil && b.listed.IsEmpty() { // not before, to spare a new scope
			for it, err := range b.list.itemsOf(file) {
				if err != nil {
					return err
				}
				b.listed.Add(it.id)
			}
		}
		if b.listed.Has(rec.Key.ID) {
			return nil
		}
		return b.list.gone.Add(rec.Key.ID)
	})
}

// inherit gives a row a copy of its completed record under the earlier key. The original stays, for a table with the old spelling.
func (b *batch) inherit(it item, version uint64, earlier idem.Record) (itemOutcome, error) {
	c, err := b.contentOf(it)
	if err != nil {
		return itemOutcome{status: itemFailed, reason: err.Error()}, nil //nolint:nilerr // only this item is affected
	}
	fp, err := idem.NewFingerprint(b.store.Secret(), c.parts)
	if err != nil {
		return itemOutcome{}, err
	}
	rec := earlier.Carried()
	rec.Key, rec.Note = b.key(it), kind.UnmarkRespelled(rec.Note)
	same := !slices.ContainsFunc(c.changes(earlier, fp), func(part string) bool { return !slices.Contains(it.keyParts, part) })
	if same && (!rec.Imported() || !rec.Fingerprint.IsZero()) { // the respelling is not a change, even if the command uses the cells of the key
		rec.Fingerprint = fp
	}
	if res, ok := runvalue.Of(&rec); ok && res.Stored != nil { // large output is stored under the earlier key
		res.NotKept, res.Stored = res.NotKept+res.Stored.Bytes, nil
		if rec.Value, err = json.Marshal(res); err != nil {
			return itemOutcome{}, err
		}
	}
	switch {
	case b.flags.dryRun:
	case version == 0:
		rec, err = b.store.Create(b.starting, rec)
	default:
		rec, err = b.store.Swap(b.starting, version, rec)
	}
	if err == nil && !b.flags.dryRun {
		_, err = private.Amend(b.starting, b.store, earlier, func(next *idem.Record) bool {
			next.Note = kind.MarkRespelled(next.Note) // so that stats counts the row once
			return next.UpdatedAt.Equal(earlier.UpdatedAt)
		})
	}
	if errors.Is(err, idem.ErrConflict) { // another process has written the key
		return b.lookUp(it)
	} else if err != nil {
		return itemOutcome{}, fmt.Errorf("copy the record of %s: %w", earlier.Key, err)
	}
	b.inherited.Add(earlier.Key.ID)
	if b.report.sum.sameRows++; b.report.sum.sameRows <= shownRows {
		b.report.note(fmt.Sprintf("%s %s taken as the same row as %s", rec.Key, b.flags.tense("is", "would be"), earlier.Key))
	}
	if err := b.retain(&rec, false); err != nil {
		return itemOutcome{}, err
	}
	return b.compare(it, rec)
}
