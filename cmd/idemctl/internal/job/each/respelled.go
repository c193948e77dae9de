package each

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golang.org/x/text/unicode/norm"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/verdict"
)

// The values of --on-respelled.
const (
	failRespelled = "fail"
	sameRespelled = "same"
	newRespelled  = "new"
)

// lookUpRespelled is lookUp for an item that its own key would let run. version is that of its retryable record, or 0.
func (b *batch) lookUpRespelled(it item, version uint64) (itemOutcome, error) {
	earlier, err := b.earlierSpelling(it)
	switch {
	case err != nil:
		return itemOutcome{}, fmt.Errorf("compare a new key with the earlier keys of the scope: %w", err)
	case earlier == nil:
		return itemOutcome{}, nil
	case b.flags.onRespelled == failRespelled:
		return itemOutcome{status: itemFailed, reason: b.describeRespelled(it, earlier), expires: earlier.ExpiresAt}, nil
	case b.inherited.Has(earlier.Key.ID):
		return itemOutcome{status: itemFailed, expires: earlier.ExpiresAt, reason: fmt.Sprintf(
			"not run, because another row of the file is already taken as the same row as %q: pass --on-respelled new to run it", earlier.Key.ID)}, nil
	case job.ActionOn(b.store, earlier) == verdict.Replay:
		return b.inherit(it, version, *earlier)
	}
	// The record is not copied, so that there is only one to resolve or purge.
	o := b.found(earlier)
	if o.status == itemInterrupted && b.flags.OnInterrupted == job.RerunInterrupted {
		return itemOutcome{}, nil
	}
	o.reason = fmt.Sprintf("under its earlier key %s: %s", earlier.Key, o.reason)
	return o, nil
}

// earlierSpelling returns a record that would keep the row from running if its key were spelled as before, or nil. Of several,
// it prefers one with the row's other values.
func (b *batch) earlierSpelling(it item) (earlier *idem.Record, err error) {
	if !b.checksSpellings() {
		return nil, nil
	}
	gone, err := b.respellings()
	if err != nil {
		return nil, err
	}
	ids, err := gone.Like(it.values)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.DeleteFunc(ids, b.listed.Has) {
		switch rec, err := b.store.Get(b.starting, idem.Key{Scope: b.flags.Scope, ID: id}); {
		case errors.Is(err, idem.ErrNotFound):
		case err != nil:
			return nil, err
		case holdsBack(b.store, &rec):
			earlier = &rec
			if _, same, err := b.sameApartFromKey(it, content{parts: rowInput(it)}, rec); err != nil || same {
				return earlier, err
			}
		}
	}
	return earlier, nil
}

// sameApartFromKey returns the fingerprint of a row's content, and whether it differs from a record at most in the cells of the key.
func (b *batch) sameApartFromKey(it item, c content, rec idem.Record) (fp idem.Fingerprint, same bool, err error) {
	fp, err = idem.NewFingerprint(b.store.Secret(), c.parts)
	return fp, !slices.ContainsFunc(c.changes(rec, fp), func(part string) bool { return !slices.Contains(it.keyParts, part) }), err
}

// checksSpellings reports whether a record can hold back a row with a similar key.
func (b *batch) checksSpellings() bool {
	return b.list.table != nil && b.flags.onRespelled != newRespelled
}

// respellings indexes, on first use, the keys of the scope that are not known to be in the table. Of a pipe, only the rows so far
// are known.
func (b *batch) respellings() (*items.Spellings, error) {
	if b.list.gone != nil {
		return b.list.gone, nil
	}
	b.list.gone = b.list.table.NewSpellings()
	if used, err := b.scopeHoldsBack(); err != nil || !used {
		return b.list.gone, err
	}
	if file := b.list.again(); file != nil {
		for row, err := range b.list.table.Rows(file) {
			if err != nil {
				return nil, err
			}
			b.listed.Add(idem.IDFor(row.Key))
		}
		defer func() { b.listed = items.IDSet{} }() // the index excludes them all
	}
	return b.list.gone, b.scanHolders(b.starting, func(rec *idem.Record) error {
		if b.listed.Has(rec.Key.ID) {
			return nil
		}
		return b.list.gone.Add(rec.Key.ID)
	})
}

// scopeHoldsBack reports whether any record of the scope keeps its item from running.
func (b *batch) scopeHoldsBack() (bool, error) {
	for rec, err := range scanScope(b.starting, b.store, b.flags.Scope) {
		if err != nil && !errors.Is(err, idem.ErrCorrupt) {
			return false, err
		}
		if err != nil || holdsBack(b.store, &rec) {
			return true, nil
		}
	}
	return false, nil
}

func (b *batch) describeRespelled(it item, earlier *idem.Record) string {
	quote := strconv.Quote
	if norm.NFC.String(it.text) == norm.NFC.String(earlier.Key.ID) { // they look alike
		quote = strconv.QuoteToASCII
	}
	state := "unresolved"
	if job.Failed(earlier) {
		state = "recorded as failed"
	} else if job.Finished(earlier) {
		state = "completed"
	}
	where, ways := "no longer in the file", "pass --on-respelled same if it is the same row"
	if b.list.file == nil {
		where, ways = "not among the rows piped so far", "pass the table with --file and --on-respelled same if it is the same row"
	}
	return fmt.Sprintf("not run, because %s may be a respelling of %s, which is %s and %s: %s, or --on-respelled new to run it",
		quote(it.text), quote(earlier.Key.ID), state, where, ways)
}

// inherit gives a row a copy of its completed record under the earlier key. The original stays, for a table with the old spelling.
func (b *batch) inherit(it item, version uint64, earlier idem.Record) (itemOutcome, error) {
	c, err := b.contentOf(it)
	if err != nil {
		return itemOutcome{status: itemFailed, reason: err.Error()}, nil //nolint:nilerr // only this item is affected
	}
	fp, same, err := b.sameApartFromKey(it, c, earlier)
	if err != nil {
		return itemOutcome{}, err
	}
	rec := earlier.Carried()
	rec.Key = b.key(it)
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
	if errors.Is(err, idem.ErrConflict) { // another process has written the key
		return b.lookUp(it)
	} else if err != nil {
		return itemOutcome{}, fmt.Errorf("copy the record of %s: %w", earlier.Key, err)
	}
	b.inherited.Add(earlier.Key.ID)
	b.report.note(fmt.Sprintf("%s is taken as the same row as %s", rec.Key, earlier.Key))
	if err := b.retain(&rec, false); err != nil {
		return itemOutcome{}, err
	}
	return b.compare(it, rec)
}
