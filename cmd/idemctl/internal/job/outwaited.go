package job

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/private"
)

// Attempt is the guarded call of both run and each. If Admit returns rules.ErrOutwaited, it reports the outcome of the other attempt.
func (r *Call) Attempt(ctx context.Context, g *idem.Guard, parts idem.Parts, callRules private.Rules,
	work func(context.Context, *idem.Attempt) (runner.Result, error), opts ...idem.CallOption,
) (idem.Result[runner.Result], error) {
	var seen uint64
	for {
		res, err := r.attempt(ctx, g, parts, callRules, work, opts...)
		if !errors.Is(err, rules.ErrOutwaited) {
			return res, err
		}
		res.Record, err = r.Store.Get(ctx, r.Key)
		switch {
		case errors.Is(err, idem.ErrNotFound):
			return res, rules.ErrOutwaited
		case err != nil:
			return res, err
		case res.Record.Version == seen:
			return res, r.outwaited(&res.Record)
		}
		seen = res.Record.Version // the guard may have judged an older version, whose owner has since finished
	}
}

// outwaited returns the error for a record that the call would have replaced within its period.
func (r *Call) outwaited(rec *idem.Record) error {
	if ActionOn(r.Store, rec) == idem.ActionReject {
		return &idem.InterruptedError{Record: *rec}
	}
	if reason := summary.PublicError(rec); reason != "" {
		return fmt.Errorf("%w, which failed: %s", rules.ErrOutwaited, reason)
	}
	return rules.ErrOutwaited
}
