package guard_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestClassify(t *testing.T) {
	t.Parallel()
	plain := errors.New("no such customer")
	tests := []struct {
		name string
		err  error
		want idem.Outcome
	}{
		{"plain", plain, idem.OutcomeNothing},
		{"end of file", io.EOF, idem.OutcomeUnknown},
		{"truncated answer", io.ErrUnexpectedEOF, idem.OutcomeUnknown},
		{"permanent", idem.Permanent(plain), idem.OutcomePermanent},
		{"permanent, wrapped", fmt.Errorf("charge: %w", idem.Permanent(plain)), idem.OutcomePermanent},
		{"unknown", idem.Unknown(plain), idem.OutcomeUnknown},
		{"outermost mark wins", idem.Permanent(idem.Unknown(plain)), idem.OutcomePermanent},
		{"mark wins over an ended context", idem.Permanent(context.Canceled), idem.OutcomePermanent},
		{"cancelled", fmt.Errorf("charge: %w", context.Canceled), idem.OutcomeUnknown},
		{"deadline", context.DeadlineExceeded, idem.OutcomeUnknown},
		{"network timeout", fmt.Errorf("post: %w", &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}), idem.OutcomeUnknown},
		{"name lookup timed out", &net.DNSError{IsTimeout: true}, idem.OutcomeUnknown},
		{"connection refused", &net.OpError{Op: "dial", Err: errors.New("refused")}, idem.OutcomeNothing},
		{"joined", errors.Join(plain, context.Canceled), idem.OutcomeUnknown},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, idem.Classify(tt.err), tt.name)
	}
}

func TestMarksKeepTheError(t *testing.T) {
	t.Parallel()
	require.NoError(t, idem.Permanent(nil))
	require.NoError(t, idem.Unknown(nil))
	require.NoError(t, idem.Retryable(nil))
	for _, mark := range []func(error) error{idem.Permanent, idem.Unknown, idem.Retryable} {
		err := mark(io.EOF)
		require.ErrorIs(t, err, io.EOF)
		require.EqualError(t, err, io.EOF.Error())
	}
}

// TestMarkOfAnotherAttempt: what a function has said about work whose end nobody knows is
// not said about the work around it.
func TestMarkOfAnotherAttempt(t *testing.T) {
	t.Parallel()
	marked := idem.Permanent(errors.New("declined"))
	for _, inner := range []error{&idem.NotRecordedError{Func: marked}, &idem.InterruptedError{Cause: marked}} {
		for _, err := range []error{inner, fmt.Errorf("charge: %w", inner), errors.Join(errors.New("other"), inner)} {
			require.Equal(t, idem.OutcomeUnknown, idem.Classify(err), "%v", err)
			require.Equal(t, idem.OutcomeNothing, idem.Classify(idem.Retryable(err)), "%v", err)
		}
	}
}

// TestOutcomeOfAnAttempt is what its guard would make of an error.
func TestOutcomeOfAnAttempt(t *testing.T) {
	t.Parallel()
	_, err := idem.Do(t.Context(), memoryGuard(t), order, nil, func(_ context.Context, a *idem.Attempt) (int, error) {
		require.Equal(t, idem.OutcomeUnknown, a.Outcome(io.ErrNoProgress))
		require.Equal(t, idem.OutcomePermanent, a.Outcome(idem.Permanent(io.EOF)))
		return 1, nil
	}, idem.WithClassifier(func(error) idem.Outcome { return idem.OutcomeUnknown }))
	require.NoError(t, err)
}
