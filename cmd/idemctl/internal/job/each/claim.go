package each

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/private"
)

// itemClaim is what the guard needs to know about an item.
type itemClaim struct {
	content content
	rules   private.Rules
	rerun   bool // if the input has changed
}

// claim returns the claim of an item with this content.
func (c content) claim(f *job.Flags) itemClaim {
	rules := c.comparison()
	// checkCommand has accepted the command, so it may continue what another one left unfinished.
	rules.Supersedes = func(rec idem.Record, _ bool) bool { return !job.Finished(&rec) || c.owesRerun(f, &rec) }
	rules.SilentReplay = true
	return itemClaim{content: c, rules: rules, rerun: f.OnChange == job.RerunChange}
}

// claimAfter returns the claim of an item whose record is known, or zero. An error makes the item
// fail.
func (f *finder) claimAfter(it item, known *idem.Record) (itemClaim, error) {
	c, err := f.contentSince(it, known)
	if err != nil {
		return itemClaim{}, err
	}
	// Without an input, the item cannot run. But an attempt may have removed the input, and then
	// its record decides.
	if c.vanished != nil && (known.Version == 0 || known.Resume) {
		return itemClaim{}, c.vanished
	}
	claim := c.claim(&f.flags.Flags)
	claim.rerun = claim.rerun && f.hasContent(it)
	return claim, nil
}

// claimOf returns the claim for an attempt at an item. An error makes the item fail.
func (b *batch) claimOf(it item) (itemClaim, error) {
	var known idem.Record
	if len(b.flags.Inputs) > 0 {
		if rec, err := b.store.Get(b.starting, b.key(it)); err == nil { // the guard reports an error
			known = rec
		}
	}
	claim, err := b.finder.claimAfter(it, &known)
	claim.rules.Admit = b.admitItem
	if vanished := claim.content.vanished; vanished != nil {
		claim.rules.Admit = func(context.Context) error { return vanished }
	}
	return claim, err
}

// options returns the options of the item's call, apart from its rules.
func (c *itemClaim) options(f *job.Flags) (opts []idem.CallOption) {
	if f.Sliding {
		opts = append(opts, idem.WithSlidingRetention())
	}
	if c.rerun {
		opts = append(opts, idem.WithRerunOnChange())
	}
	return opts
}

// refused is the outcome of an item whose claim the guard refused with err and the given record.
func (b *batch) refused(it item, rec *idem.Record, err error) itemOutcome {
	if w, ok := private.Waiting(err); ok {
		return itemOutcome{status: itemWaiting, due: private.RetryAt(&w.Record, b.flags.Backoff)}
	}
	var mismatch *idem.MismatchError
	var missing *missingInputError
	switch {
	case errors.Is(err, idem.ErrInProgress):
		return itemOutcome{status: itemElsewhere}
	case errors.Is(err, job.ErrOutwaited):
		return itemOutcome{status: itemFailed, reason: err.Error(), notStarted: rec.Version == 0}
	case errors.As(err, &missing):
		return itemOutcome{status: itemFailed, reason: missing.Error()}
	case !job.AnswersCommands(rec) || rec.Resume:
		b.stop(err)
		return itemOutcome{}
	case errors.As(err, &mismatch) && job.Finished(rec) && b.flags.OnChange == acceptChange:
		o, err := b.finder.compareContent(it, *rec)
		if err != nil {
			b.stop(err)
		}
		return o
	case errors.As(err, &mismatch) && job.Finished(rec):
		return b.finder.changed(rec, mismatch.Parts)
	}
	o, err := b.standing(rec)
	if err != nil {
		b.stop(err)
	}
	return o
}

// standing is the outcome of an item whose record the guard has left in place.
func (b *batch) standing(rec *idem.Record) (itemOutcome, error) {
	if err := b.finder.retain(rec, false); err != nil {
		return itemOutcome{}, err
	}
	o, err := b.finder.found(rec)
	switch {
	case err != nil || o.status != itemPending:
		return o, err
	case rec.Version == 0 || rec.Resume: // another process has just released the key
		return itemOutcome{status: itemElsewhere}, nil
	}
	return interruptedOutcome(rec), nil // its command has survived, or the period has ended
}
