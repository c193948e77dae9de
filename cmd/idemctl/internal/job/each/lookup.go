package each

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/imported"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/verdict"
)

const defaultEachRetention = 30 * 24 * time.Hour

// acceptChange is the value of --on-change that only each has. run has --mark-done --force.
const acceptChange = "accept"

// skipFlags specify which earlier work still counts.
type skipFlags struct{ keepListed, acceptCommand bool }

func (f *eachFlags) registerSkip(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.keepListed, "keep-listed", false, "remember an item until --retention has passed since the last call that listed it")
	flags.BoolVar(&f.acceptCommand, "accept-command", false, "continue the scope with a changed command; completed items stay completed")
}

// finder is the state of a batch's search for earlier work.
type finder struct {
	skipped   int // by reading their records
	done      atomic.Pointer[doneIndex]
	common    commonInputs
	listed    items.IDSet // the rows known to be in the table: see indexGoneKeys
	inherited items.IDSet // the earlier keys whose records this call has given to a row

	rememberCommand func() error // nil unless admitCommand has postponed that
}

// itemClaim is what the guard needs to know about an item.
type itemClaim struct {
	input idem.Parts
	rules private.Rules
	rerun bool // if the input has changed
}

// claimOf returns the claim of an item. An error makes the item fail.
func (b *batch) claimOf(it item) (itemClaim, error) {
	c, err := b.contentOf(it)
	if err != nil {
		return itemClaim{}, err
	}
	claim := itemClaim{input: c.parts, rerun: b.flags.OnChange == job.RerunChange && b.hasContent(it), rules: private.Rules{
		// checkCommand has accepted the command, so it may continue what another one left unfinished.
		Supersedes:   func(rec idem.Record, _ bool) bool { return !job.Finished(&rec) },
		Uncompared:   c.uncompared,
		Admit:        b.admitItem,
		SilentReplay: true,
	}}
	if c.vanished != nil {
		// The item cannot run. But an attempt may have removed the input, and then its record decides.
		if rec, err := b.store.Get(b.starting, b.key(it)); err != nil || rec.Resume {
			return itemClaim{}, c.vanished
		}
		claim.rules.Admit = func(context.Context) error { return c.vanished }
	}
	return claim, nil
}

// refused is the outcome of an item whose claim the guard refused with err and the given record.
func (b *batch) refused(it item, rec *idem.Record, err error) itemOutcome {
	var mismatch *idem.MismatchError
	var missing *missingInputError
	switch {
	case errors.Is(err, idem.ErrInProgress):
		return itemOutcome{status: itemElsewhere}
	case errors.As(err, &missing):
		return itemOutcome{status: itemFailed, reason: missing.Error()}
	case !job.AnswersCommands(rec) || rec.Resume:
		b.stop(err)
		return itemOutcome{}
	case errors.As(err, &mismatch) && job.Finished(rec) && b.flags.OnChange == acceptChange:
		o, err := b.compareContent(it, *rec)
		if err != nil {
			b.stop(err)
		}
		return o
	case errors.As(err, &mismatch) && job.Finished(rec):
		return changed(rec, mismatch.Parts)
	}
	if err := b.retain(rec, false); err != nil {
		b.stop(err)
		return itemOutcome{}
	}
	o := b.found(rec)
	if o.status == itemPending { // another process has just released the key
		o.status = itemElsewhere
	}
	return o
}

// lookUp decides without the guard what it can about an item, so that skipping it decodes no result and takes none of the --jobs.
// An item that it returns as pending may still turn out to be done.
func (b *batch) lookUp(it item) (itemOutcome, error) {
	if b.store == nil {
		return itemOutcome{}, nil
	}
	if b.list.table != nil && b.list.file == nil {
		b.listed.Add(it.id)
	}
	if expires, ok := b.indexed(it); ok {
		return itemOutcome{status: itemSkipped, expires: expires}, nil
	}
	key := b.key(it)
	rec, err := b.store.Get(b.starting, key)
	switch {
	case errors.Is(err, idem.ErrNotFound):
		return b.lookUpRespelled(it, 0)
	case errors.Is(err, idem.ErrCorrupt):
		return itemOutcome{status: itemFailed, reason: fmt.Sprintf("%v: see %s", err, b.app.Hint("check"))}, nil
	case err != nil:
		return itemOutcome{}, err
	case !job.AnswersCommands(&rec):
		return itemOutcome{}, app.Fail(app.ExitRunFailure, "another --scope", "%s is not the record of a command", key)
	case job.ActionOn(b.store, &rec).Retries():
		return b.lookUpRespelled(it, rec.Version)
	}
	if err := b.retain(&rec, false); err != nil {
		return itemOutcome{}, err
	}
	o, err := b.compare(it, rec)
	if o.status == itemSkipped && len(b.flags.Inputs) == 0 {
		if b.skipped++; b.skipped == indexAfter {
			b.keeper.index(it)
		}
	}
	if o.status == itemInterrupted && (!b.flags.dryRun || b.flags.OnInterrupted == job.RerunInterrupted) {
		return itemOutcome{}, nil // the guard decides: the owner may have finished since the read
	}
	return o, err
}

// indexed returns the expiry of an item's record if the index shows that the item is done.
func (b *batch) indexed(it item) (time.Time, bool) {
	done := b.done.Load()
	if !done.usable() {
		return time.Time{}, false
	}
	if len(it.columns) > 0 {
		fp, err := idem.NewFingerprint(b.store.Secret(), rowInput(it))
		if expires, ok := done.expiry(it.id, fp); ok || err != nil {
			return expires, err == nil
		}
	}
	return done.expiry(it.id, idem.Fingerprint{})
}

// compare is the outcome of an item that has a record, given what the item is made of now.
func (b *batch) compare(it item, rec idem.Record) (itemOutcome, error) {
	if !job.Finished(&rec) || matchesAnything(&b.flags.Flags, &rec) || !b.hasContent(it) {
		return b.found(&rec), nil
	}
	if !b.flags.dryRun && b.slowToCompare(it, &rec) {
		return itemOutcome{}, nil
	}
	return b.compareContent(it, rec)
}

// matchesAnything reports whether no content counts as a change of rec. Only --on-change rerun compares an imported record, which
// adopts the first content that it meets.
func matchesAnything(f *job.Flags, rec *idem.Record) bool {
	return rec.Imported() && f.OnChange != job.RerunChange
}

// compareContent is compare for a finished record, however long reading the inputs takes.
func (b *batch) compareContent(it item, rec idem.Record) (itemOutcome, error) {
	c, err := b.contentOf(it)
	if err != nil {
		return itemOutcome{status: itemFailed, reason: err.Error(), expires: rec.ExpiresAt}, nil //nolint:nilerr // only this item is affected
	}
	fp, err := idem.NewFingerprint(b.store.Secret(), c.parts)
	if err != nil {
		return itemOutcome{}, err
	}
	changes := c.changes(rec, fp)
	switch {
	case len(changes) > 0 && b.flags.OnChange == job.RerunChange:
		return itemOutcome{}, nil
	case len(changes) > 0 && b.flags.OnChange != acceptChange:
		return changed(&rec, changes), nil
	case len(changes) > 0 && job.Failed(&rec): // it stays a failure of the old content, so that rerun still runs the new one
	case len(changes) > 0:
		b.report.note(fmt.Sprintf("%s: %s changed; %s without running", rec.Key, strings.Join(changes, ", "), b.flags.tense("accepted", "would accept it")))
		fallthrough
	case c.unknownTo(&rec): // from now on, a change is noticed
		rec.Fingerprint = fp
		err = b.retain(&rec, true)
	}
	return b.found(&rec), err
}

// changed is the outcome of an item that differs from its finished record in the given parts.
func changed(rec *idem.Record, parts []string) itemOutcome {
	reason := strings.Join(parts, ", ") + " changed since it ran: pass --on-change rerun to run it again"
	if !job.Failed(rec) {
		reason += ", or --on-change accept to keep it done"
	}
	return itemOutcome{status: itemFailed, expires: rec.ExpiresAt, reason: reason}
}

// retain stores a record that keeps its item from running, if the caller has edited its fingerprint or a longer --retention applies. It leaves
// the current record in rec, with version 0 if that has expired or was removed meanwhile.
func (b *batch) retain(rec *idem.Record, edited bool) (err error) {
	if b.flags.dryRun {
		return nil
	}
	read := *rec
	*rec, err = private.Amend(b.starting, b.store, *rec, func(next *idem.Record) bool {
		edits := edited && next.Attempt == read.Attempt && next.UpdatedAt.Equal(read.UpdatedAt) // a renewal changes only the version
		if edits {
			next.Fingerprint = read.Fingerprint
		}
		return (b.flags.Extend(next) || edits) && !job.ActionOn(b.store, next).Retries()
	})
	if err != nil {
		return fmt.Errorf("update the record of an item: %w", err)
	}
	return nil
}

// permanentFailure describes a failed record.
func (b *batch) permanentFailure(rec *idem.Record) string {
	reason := summary.PublicError(rec)
	if rec.State == idem.Completed {
		reason = imported.Failure(rec.Note)
	}
	return reason + " (recorded as permanent); to retry it: " + b.app.KeyHint("purge", rec.Key, "")
}

// found is what a record means for its item.
func (b *batch) found(rec *idem.Record) itemOutcome {
	if rec.Version == 0 {
		return itemOutcome{status: itemPending}
	}
	switch job.ActionOn(b.store, rec) {
	case verdict.Replay:
		return itemOutcome{status: itemSkipped, expires: rec.ExpiresAt}
	case verdict.Fail:
		return itemOutcome{status: itemFailed, reason: b.permanentFailure(rec), expires: rec.ExpiresAt, recorded: true}
	case verdict.Wait:
		return itemOutcome{status: itemElsewhere}
	case verdict.Reject:
		reason := cmp.Or(summary.PublicError(rec), "its process died or stalled")
		return itemOutcome{status: itemInterrupted, reason: reason, expires: rec.ExpiresAt, unflushed: runvalue.Unflushed(rec)}
	default:
		return itemOutcome{status: itemPending}
	}
}
