package each

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/private"
)

// predictor asks the guard what the claim of an item would do about a record that the batch has
// read. It is safe for concurrent use.
type predictor struct {
	guard *idem.Guard // nil in a dry run before the store exists, which has no records
	flags *job.Flags
}

// ask returns the guard's action, and the changed parts if it rejects the content.
func (p predictor) ask(ctx context.Context, claim itemClaim, rec *idem.Record) (idem.Action, []string, error) {
	opts := append(claim.options(p.flags), private.With(claim.rules))
	action, _, err := idem.Internal.Predict(ctx, p.guard, rec, claim.content.parts, opts...)
	if err == nil { // before mismatch, which is allocated
		return action, nil, nil
	}
	if mismatch, ok := errors.AsType[*idem.MismatchError](err); ok {
		return action, mismatch.Parts, nil
	}
	return action, nil, err
}

// onRecord returns the action on rec, whatever the item's content and its wait under --backoff.
func (p predictor) onRecord(ctx context.Context, rec *idem.Record) (idem.Action, error) {
	bare := *rec
	bare.Fingerprint = idem.Fingerprint{} // it then matches a claim without content immediately
	action, _, err := p.ask(ctx, itemClaim{rules: private.Rules{Retry: true}}, &bare)
	return action, err
}

// waits reports whether an item that could run after rec is not due under --backoff.
func (p predictor) waits(ctx context.Context, claim itemClaim, rec *idem.Record) (bool, error) {
	action, _, err := p.ask(ctx, claim, rec)
	return action == idem.ActionWait && rec.State != idem.Processing, err
}

// differs reports whether --on-change rerun would take the parts for a change of a finished record.
func (p predictor) differs(ctx context.Context, parts idem.Parts, rec *idem.Record) (bool, error) {
	c := content{parts: parts}
	action, _, err := p.ask(ctx, itemClaim{content: c, rules: c.comparison(), rerun: true}, rec)
	return action.Retries(), err
}

// contentAction is what an item's content means for its finished record.
type contentAction int

const (
	keepContent   contentAction = iota // the record stands as it is
	adoptContent                       // the record stands, and gets the fingerprint of the content
	rerunContent                       // the record is replaced
	rejectContent                      // the item fails
)

// onContent returns the guard's action on a finished record, extended by the mark of an input that
// changed during the run, and by the cases in which each stores a new fingerprint without a run.
func (p predictor) onContent(ctx context.Context, c content, rec *idem.Record) (contentAction, []string, error) {
	claim := c.claim(p.flags)
	claim.rules.Retry = true // a finished record has no wait, so this only spares a look at the clock
	action, changes, err := p.ask(ctx, claim, rec)
	switch {
	case err != nil:
		return rejectContent, nil, err
	case action.Retries():
		return rerunContent, nil, nil
	case action.Finished() && p.flags.RejectsChange(rec):
		return rejectContent, []string{job.SomeInput}, nil
	case action.Finished() && p.flags.OnChange == job.AcceptChange && p.flags.MarkedChanged(rec):
		return adoptContent, []string{job.SomeInput}, nil
	case action.Finished() && c.unknownTo(rec) && comparesContent(p.flags, rec):
		return adoptContent, nil, nil // from now on, a change is noticed
	case action.Finished():
		return keepContent, nil, nil
	case p.flags.OnChange != job.AcceptChange:
		return rejectContent, changes, nil
	case job.Failed(rec): // it stays a failure of the old content, so that rerun still runs the new one
		return keepContent, nil, nil
	}
	return adoptContent, changes, nil
}

// comparesContent reports whether it is worth reading the content of an item that has rec. The
// guard compares an imported record only under --on-change rerun.
func comparesContent(f *job.Flags, rec *idem.Record) bool {
	return !rec.Imported() || f.OnChange == job.RerunChange
}
