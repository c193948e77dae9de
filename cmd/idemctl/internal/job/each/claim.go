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

// claimOf returns the claim of an item. An error makes the item fail.
func (b *batch) claimOf(it item) (itemClaim, error) {
	var known idem.Record
	if len(b.flags.Inputs) > 0 {
		if rec, err := b.store.Get(b.starting, b.key(it)); err == nil { // the guard reports an error
			known = rec
		}
	}
	c, err := b.finder.contentSince(it, &known)
	if err != nil {
		return itemClaim{}, err
	}
	claim := itemClaim{content: c, rerun: b.flags.OnChange == job.RerunChange && b.finder.hasContent(it), rules: private.Rules{
		// checkCommand has accepted the command, so it may continue what another one left unfinished.
		Supersedes:   func(rec idem.Record, _ bool) bool { return !job.Finished(&rec) || c.owesRerun(&b.flags.Flags, &rec) },
		Uncompared:   c.uncompared,
		Admit:        b.admitItem,
		SilentReplay: true,
	}}
	if c.vanished != nil {
		// The item cannot run. But an attempt may have removed the input, and then its record decides.
		if known.Version == 0 || known.Resume {
			return itemClaim{}, c.vanished
		}
		claim.rules.Admit = func(context.Context) error { return c.vanished }
	}
	return claim, nil
}

// optionsOf returns the options of an item's call, apart from its rules.
func (b *batch) optionsOf(claim *itemClaim) (opts []idem.CallOption) {
	if b.flags.Sliding {
		opts = append(opts, idem.WithSlidingRetention())
	}
	if claim.rerun {
		opts = append(opts, idem.WithRerunOnChange())
	}
	return opts
}

// refused is the outcome of an item whose claim the guard refused with err and the given record.
func (b *batch) refused(it item, rec *idem.Record, err error) itemOutcome {
	if w, ok := private.Waiting(err); ok {
		return b.waiting(&w.Record)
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
	if err := b.finder.retain(rec, false); err != nil {
		b.stop(err)
		return itemOutcome{}
	}
	o := b.finder.found(rec)
	if o.status == itemPending { // another process has just released the key
		o.status = itemElsewhere
	}
	return o
}
