package guard_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// posted wraps an error as net/http does.
func posted(err error) error { return &url.Error{Op: "Post", Err: err} }

// storedOutcome reads from the store how a key's attempt has ended.
func storedOutcome(t *testing.T, store idem.Store, key idem.Key) idem.Outcome {
	t.Helper()
	rec, err := store.Get(t.Context(), key)
	if errors.Is(err, idem.ErrNotFound) {
		return idem.OutcomeNothing
	}
	require.NoError(t, err)
	return map[idem.State]idem.Outcome{idem.Failed: idem.OutcomePermanent, idem.Interrupted: idem.OutcomeUnknown}[rec.State]
}

func TestOutcomeOfCausesAndJoins(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })

	const nothing, permanent, unknown = idem.OutcomeNothing, idem.OutcomePermanent, idem.OutcomeUnknown
	plain, other, timeout := errors.New("plain"), errors.New("other"), context.DeadlineExceeded
	failed, interrupted := &idem.FailedError{}, &idem.InterruptedError{}
	retryable, declined, lost := idem.Retryable(other), idem.Permanent(other), idem.Unknown(other)
	abandoned := idem.Retryable(context.Canceled)
	refused := posted(&net.OpError{Op: "dial", Err: plain})
	always := func(o idem.Outcome) idem.Classifier { return func(error) idem.Outcome { return o } }
	// byWrapper judges network errors itself, and leaves the others to the default.
	byWrapper := func(o idem.Outcome) idem.Classifier {
		return func(err error) idem.Outcome {
			if errors.As(err, new(*url.Error)) {
				return o
			}
			return idem.Classify(err)
		}
	}

	for name, c := range map[string]struct {
		cause    error // of the caller's context; nil if that has not ended
		err      error
		joined   error // with err, in both orders
		classify idem.Classifier
		do, tx   idem.Outcome
	}{
		"own error at shutdown":     {cause: context.Canceled, err: plain, do: nothing, tx: nothing},
		"inner failure at shutdown": {cause: context.Canceled, err: failed, do: permanent, tx: permanent},
		"a sibling's sentinel":      {cause: plain, err: plain, do: nothing, tx: nothing},
		"a sibling's refusal":       {cause: refused, err: refused, do: nothing, tx: nothing},
		"a sibling's failure":       {cause: failed, err: failed, do: unknown, tx: nothing},
		"own and sibling's failure": {cause: failed, err: &idem.FailedError{}, do: permanent, tx: permanent},
		"another network error":     {cause: other, err: refused, do: nothing, tx: nothing},
		"request cut off":           {cause: plain, err: fmt.Errorf("charge: %w", posted(plain)), do: unknown, tx: nothing},
		"the cause's Retryable":     {cause: retryable, err: posted(retryable), do: unknown, tx: nothing},
		"a marked context error":    {cause: abandoned, err: posted(abandoned), do: unknown, tx: nothing},
		"the cause's Permanent":     {cause: declined, err: posted(declined), do: unknown, tx: nothing},
		"the function's Retryable":  {cause: plain, err: idem.Retryable(posted(plain)), do: nothing, tx: nothing},
		"the function's Permanent":  {cause: plain, err: idem.Permanent(posted(plain)), do: permanent, tx: permanent},

		"Unknown and Retryable":      {err: lost, joined: retryable, do: unknown, tx: unknown},
		"Unknown in a nested join":   {err: errors.Join(retryable, lost), joined: declined, do: unknown, tx: unknown},
		"interruption and Retryable": {err: interrupted, joined: retryable, do: unknown, tx: unknown},
		"a mark around the join":     {err: idem.Retryable(errors.Join(plain, lost)), do: nothing, tx: nothing},
		"timeout and failure":        {err: timeout, joined: failed, do: unknown, tx: permanent},
		"timeout and Permanent":      {err: timeout, joined: declined, do: unknown, tx: permanent},
		"timeout and refusal":        {err: os.ErrDeadlineExceeded, joined: refused, do: unknown, tx: nothing},
		"a marked timeout":           {err: idem.Retryable(timeout), joined: plain, do: nothing, tx: nothing},
		"cut off and refusal":        {cause: other, err: posted(other), joined: refused, do: unknown, tx: nothing},
		"cut off and interruption":   {cause: plain, err: posted(plain), joined: interrupted, do: unknown, tx: unknown},
		"cut off and Retryable":      {cause: plain, err: posted(plain), joined: retryable, do: unknown, tx: nothing},
		"cut off and Permanent":      {cause: plain, err: posted(plain), joined: declined, do: unknown, tx: permanent},

		"classifier: unmarked join":     {err: timeout, joined: refused, classify: byWrapper(nothing), do: nothing, tx: nothing},
		"classifier: joined Unknown":    {err: lost, joined: interrupted, classify: always(nothing), do: unknown, tx: unknown},
		"classifier: labelled mark":     {err: plain, joined: retryable, classify: always(unknown), do: nothing, tx: nothing},
		"classifier: harmless timeout":  {err: timeout, joined: retryable, classify: always(nothing), do: nothing, tx: nothing},
		"classifier: final timeout":     {err: posted(os.ErrDeadlineExceeded), classify: byWrapper(permanent), do: permanent, tx: permanent},
		"classifier: harmless cause":    {cause: plain, err: posted(plain), classify: always(nothing), do: nothing, tx: nothing},
		"classifier: unknown overrides": {cause: plain, err: posted(plain), classify: byWrapper(permanent), do: unknown, tx: nothing},
		"classifier: interrupted cause": {cause: interrupted, err: posted(interrupted), classify: byWrapper(nothing), do: unknown, tx: nothing},
		"classifier: no cause":          {cause: context.Canceled, err: posted(context.Canceled), classify: byWrapper(nothing), do: nothing, tx: nothing},
	} {
		errs := []error{c.err}
		if c.joined != nil {
			errs = []error{errors.Join(c.err, c.joined), fmt.Errorf("order: %w", errors.Join(c.joined, c.err))}
		}
		if c.classify == nil {
			c.classify = idem.Classify
		}
		for i, fnErr := range errs {
			for scope, want := range map[string]idem.Outcome{"do": c.do, "tx": c.tx} {
				key := idem.Key{Scope: scope, ID: fmt.Sprint(name, " ", i)}
				t.Run(key.String(), func(t *testing.T) {
					ctx, cancel := context.WithCancelCause(t.Context())
					defer cancel(nil)
					var got idem.Outcome
					fn := func(ctx context.Context) (int, error) {
						if c.cause != nil {
							cancel(c.cause)
						}
						a, _ := idem.AttemptFrom(ctx)
						got = a.Outcome(fnErr)
						return 0, fnErr
					}
					classifier := idem.WithClassifier(c.classify)
					if scope == "do" {
						_, err = idem.Do(ctx, g, key, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) { return fn(ctx) }, classifier)
					} else {
						_, err = idem.DoTx(ctx, g, key, nil, func(ctx context.Context, _ *idem.Tx) (int, error) { return fn(ctx) }, classifier)
					}
					require.Error(t, err)
					require.Equal(t, want, got)
					if scope == "tx" && c.cause != nil {
						want = nothing // after its context has ended, a transaction commits no record
					}
					require.Equal(t, want, storedOutcome(t, g.Store(), key))
				})
			}
		}
	}
}

// The store of a guard from New outlives the guard, so the attempt still records its end.
func TestRequestCutOffByShutdownIsUnknown(t *testing.T) {
	t.Parallel()
	store, key := idem.NewMemoryStore(idem.MemoryConfig{}), idem.Key{Scope: "charge", ID: "1"}
	g, err := idem.New(store)
	require.NoError(t, err)
	overdue, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = idem.Do(t.Context(), g, key, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
		require.ErrorIs(t, g.Shutdown(overdue), context.Canceled)
		return 0, posted(context.Cause(ctx))
	})
	require.ErrorIs(t, err, idem.ErrLeaseLost)
	require.Equal(t, idem.OutcomeUnknown, storedOutcome(t, store, key))
}
