package each

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule"
)

// itemClaim is what the guard needs to know about an item.
type itemClaim struct {
	content content
	rules   private.Rules
	rerun   bool // if the input has changed
}

// claim returns the claim of an item with this content.
func (c content) claim(f *job.Flags) itemClaim {
	r, rerun := c.comparison(), f.OnChange == job.RerunChange
	// checkCommand has accepted the command, so it may continue what another one left unfinished.
	r.Supersedes = func(rec idem.Record, _ bool) bool { return !job.Finished(&rec) }
	if rerun { // only then can a rerun be owed, and this closure allocates
		r.Supersedes = func(rec idem.Record, _ bool) bool { return !job.Finished(&rec) || c.owesRerun(f, &rec) }
	}
	r.SilentReplay, r.Retention.RecordOnly = true, f.RetainsByDefault()
	return itemClaim{content: c, rules: r, rerun: rerun}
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

// claimOf returns the claim for an attempt at an item. An error makes the item fail, and known is
// then its record, or zero.
func (w *worker) claimOf(it item) (claim itemClaim, known idem.Record, err error) {
	if len(w.flags.Inputs) > 0 {
		if rec, err := w.store.Get(w.starting, w.key(it)); err == nil { // the guard reports an error
			known = rec
		}
	}
	claim, err = w.finder.claimAfter(it, &known)
	claim.rules.Admit = w.admitItem
	if vanished := claim.content.vanished; vanished != nil {
		claim.rules.Admit = func(context.Context) error { return vanished }
	}
	return claim, known, err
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

// rejected is the outcome of an item whose claim the guard rejected with err and the given record.
func (w *worker) rejected(it item, rec *idem.Record, err error) itemOutcome {
	var mismatch *idem.MismatchError
	var missing *missingInputError
	switch o := schedule.Answered[itemDetail](err); {
	case o.Status == schedule.Waiting:
		waiting, _ := private.Waiting(err)
		o.Due = private.RetryAt(&waiting.Record, w.flags.Backoff)
		return o
	case o.Status == schedule.Elsewhere:
		return o
	case errors.Is(err, rules.ErrOutwaited):
		if o.Reason = err.Error(); rec.Version == 0 {
			o.Cause = schedule.NotStarted
		}
		return o
	case errors.As(err, &missing):
		return itemOutcome{Status: schedule.Failed, Reason: missing.Error()}
	case !job.AnswersCommands(rec) || rec.Resume:
		w.stop(err)
		return itemOutcome{}
	case errors.As(err, &mismatch) && job.Finished(rec) && w.flags.OnChange == job.AcceptChange,
		w.flags.OnChange != job.RerunChange && w.flags.MarkedChanged(rec):
		own := *rec // compareContent edits it
		o, err := w.finder.compareContent(it, &own)
		if err != nil {
			w.stop(err)
		}
		return o
	case errors.As(err, &mismatch) && job.Finished(rec):
		return w.finder.changed(rec, mismatch.Parts)
	}
	o, err := w.standing(rec)
	if err != nil {
		w.stop(err)
	}
	return o
}

// standing is the outcome of an item whose record the guard has left in place.
func (w *worker) standing(rec *idem.Record) (itemOutcome, error) {
	if err := w.finder.retain(rec, false); err != nil {
		return itemOutcome{}, err
	}
	o, err := w.finder.found(rec)
	switch {
	case err != nil || o.Status != schedule.Pending:
		return o, err
	case rec.Version == 0 || rec.Resume: // another process has just released the key
		return itemOutcome{Status: schedule.Elsewhere}, nil
	}
	return interruptedOutcome(rec), nil // its command has survived, or the period has ended
}

// admitItem returns why no item may be claimed now, or nil.
func (w *worker) admitItem(context.Context) error {
	if err := w.starting.Err(); err != nil {
		return &rules.Refusal{Err: err}
	}
	if err := periodFailure(w.period.Admit(w.starting)); err != nil {
		w.stop(err)
		return &rules.Refusal{Err: err}
	}
	return job.OpenFiles(w.files)
}
