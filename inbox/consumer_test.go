package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

var errHandler = errors.New("no")

// consume runs test with a consumer, in a bubble of time.
func consume(t *testing.T, test func(*testing.T, *inbox.Consumer, context.CancelFunc), opts ...outbox.RelayOption) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c, err := inbox.NewConsumer(ctx, opts...)
		require.NoError(t, err)
		test(t, c, cancel)
	})
}

// returning is a message whose handler returns the errors one after the other, and then nil.
func returning(failures int, errs ...error) (m inbox.Message, dead *error) {
	dead = new(error)
	return inbox.Message{
		Failures: failures,
		Handle: func(context.Context) error {
			if len(errs) == 0 {
				return nil
			}
			err := errs[0]
			errs = errs[1:]
			return err
		},
		DeadLetter: func(_ context.Context, err error) error { *dead = err; return nil },
	}, dead
}

func TestConsumerVerdicts(t *testing.T) {
	busy := &idem.InProgressError{RetryAfter: 7 * time.Second}
	for _, tt := range []struct {
		name     string
		failures int
		errs     []error
		again    bool
		dead     bool
		took     time.Duration
	}{
		{name: "handled"},
		{name: "done, but its result is not kept", errs: []error{fmt.Errorf("x: %w", idem.ErrValueNotKept)}},
		{name: "failed", errs: []error{errHandler}, again: true},
		{name: "failed for the last time", failures: 2, errs: []error{errHandler}, dead: true},
		{name: "the process died of it each time", failures: 3, errs: []error{errHandler}, dead: true},
		{name: "failed for good", errs: []error{&idem.FailedError{}}, dead: true},
		{name: "the id of another message", errs: []error{&idem.MismatchError{}}, dead: true},
		{name: "no id", errs: []error{&idem.KeyError{}}, dead: true},
		{name: "nobody knows", errs: []error{&idem.InterruptedError{}}, again: true},
		{name: "permanent", errs: []error{fmt.Errorf("decode: %w", idem.Permanent(errHandler))}, dead: true},
		{name: "permanent, joined with unknown", errs: []error{errors.Join(idem.Permanent(errHandler), idem.Unknown(errHandler))}, again: true},
		{name: "permanent, but not recorded", errs: []error{&idem.NotRecordedError{Store: errHandler, Func: idem.Permanent(errHandler)}}, again: true},
		{name: "permanent around an outage", errs: []error{idem.Permanent(busy)}, took: 7 * time.Second},
		{name: "permanent around an interruption", errs: []error{idem.Permanent(&idem.InterruptedError{})}, again: true},
		{name: "permanent around a completion", errs: []error{idem.Permanent(idem.ErrValueNotKept)}},
		{name: "retryable around its own failure", errs: []error{idem.Retryable(&idem.FailedError{})}, dead: true},
		{name: "interrupted by a failure", errs: []error{&idem.InterruptedError{Cause: &idem.FailedError{}}}, dead: true},
		{name: "busy", failures: 2, errs: []error{fmt.Errorf("%w: %w", inbox.ErrBusy, busy), busy}, took: 14 * time.Second},
		{name: "busy, and failed", errs: []error{busy, errHandler}, again: true, took: 7 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
				m, dead := returning(tt.failures, tt.errs...)
				began := time.Now()
				v := c.Handle(m)
				require.Equal(t, tt.took, time.Since(began))
				require.Equal(t, tt.again, v.Again)
				require.Equal(t, tt.again, v.Pause > 0)
				require.Equal(t, tt.again || tt.dead, v.Err != nil)
				if tt.dead {
					require.Equal(t, v.Err, *dead)
				} else {
					require.NoError(t, *dead)
				}
				require.NoError(t, c.Close())
			}, outbox.WithMaxAttempts(3))
		})
	}
}

// TestConsumerOutage: however long a store is away, that is not the fault of a message.
func TestConsumerOutage(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		down := time.Now().Add(24 * time.Hour)
		m, dead := returning(0)
		m.Handle = func(context.Context) error {
			if time.Now().Before(down) {
				return fmt.Errorf("charge: %w", idem.ErrUnavailable)
			}
			return nil
		}
		require.Equal(t, inbox.Verdict{}, c.Handle(m))
		require.NoError(t, *dead)
		require.Less(t, time.Since(down), outbox.DefaultMaxBackoff)
	})
}

func TestConsumerPanic(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, _ := returning(0)
		m.Handle = func(context.Context) error { panic("oh") }
		v := c.Handle(m)
		require.True(t, v.Again)
		require.ErrorContains(t, v.Err, "oh")
	})
}

// TestConsumerGoexit: a handler that ends its goroutine, as require does in one of a test, is not waited for in silence.
func TestConsumerGoexit(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, _ := returning(0)
		m.Handle = func(context.Context) error { runtime.Goexit(); return nil }
		go c.Handle(m)
		<-c.Context().Done()
		require.ErrorContains(t, c.Close(), "FailNow")
	})
}

// TestConsumerDeadLetterLost: a message whose dead letter cannot be kept is not given up.
func TestConsumerDeadLetterLost(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, _ := returning(0, &idem.FailedError{})
		m.DeadLetter = func(context.Context, error) error { return errHandler }
		v := c.Handle(m)
		require.True(t, v.Again)
		require.Positive(t, v.Pause)
		require.ErrorIs(t, v.Err, errHandler)
		require.ErrorIs(t, v.Err, idem.ErrFailed)
	})
}

// TestConsumerStop: handlers have the grace period, and a message that they did not finish is not blamed.
func TestConsumerStop(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, cancel context.CancelFunc) {
		waiting, _ := returning(2, idem.ErrInProgress)
		slow, _ := returning(2)
		slow.Handle = func(ctx context.Context) error {
			cancel()
			<-ctx.Done()
			return ctx.Err()
		}
		began := time.Now()
		v := c.Handle(slow)
		require.Equal(t, 5*time.Second, time.Since(began))
		require.Error(t, c.Context().Err())
		require.True(t, v.Again)
		require.Zero(t, v.Pause)
		require.True(t, c.Handle(waiting).Again)
		require.Equal(t, 5*time.Second, time.Since(began))
		require.NoError(t, c.Close())
	}, outbox.WithMaxAttempts(3), outbox.WithGrace(5*time.Second))
}

// TestConsumerStoreEnded: nothing goes on when the store does not.
func TestConsumerStoreEnded(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, dead := returning(2, idem.ErrClosed)
		require.True(t, c.Handle(m).Again)
		require.NoError(t, *dead)
		require.Error(t, c.Context().Err())
		require.ErrorIs(t, c.Close(), idem.ErrClosed)
	}, outbox.WithMaxAttempts(3))
}

// TestConsumerLog: why a message waits, and that it was given up, can be read. That another delivery is being handled is nothing to read of.
func TestConsumerLog(t *testing.T) {
	var log strings.Builder
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, _ := returning(0, idem.ErrInProgress, errHandler, errHandler)
		m.ID, m.InPlace = "m-1", true
		require.ErrorIs(t, c.Handle(m).Err, errHandler)
	}, outbox.WithMaxAttempts(2), outbox.WithLogger(withoutTime(&log)))
	require.Equal(t, `level=WARN msg="inbox: a message could not be handled" id_hash=a461b472cb41 error=no left_out=0
level=WARN msg="inbox: a message has become a dead letter" id_hash=a461b472cb41 error=no left_out=0
`, log.String())
}

func withoutTime(w io.Writer) slog.Handler {
	return slog.NewTextHandler(w, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}})
}

func TestConsumerOptions(t *testing.T) {
	t.Parallel()
	_, err := inbox.NewConsumer(t.Context(), outbox.WithWorkers(0))
	require.ErrorIs(t, err, outbox.ErrInvalidConfig)
}

func TestReasonText(t *testing.T) {
	t.Parallel()
	require.Equal(t, "a b c", inbox.ReasonText(errors.New(" a\r\n\x1b b\xff\tc ")))
	long := inbox.ReasonText(errors.New(strings.Repeat("ä", 1000) + "b"))
	require.Len(t, long, 1024)
	require.True(t, utf8.ValidString(inbox.ReasonText(errors.New("a"+strings.Repeat("ä", 1000)))))
}

// TestConsumerInPlace: a message that must not lose its place is tried again until it is handled or dead.
func TestConsumerInPlace(t *testing.T) {
	consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
		m, dead := returning(0, errHandler, errHandler)
		m.InPlace = true
		require.Equal(t, inbox.Verdict{}, c.Handle(m))
		require.NoError(t, *dead)

		m, _ = returning(0, errHandler, errHandler, errHandler)
		m.InPlace = true
		lost := 2
		m.DeadLetter = func(_ context.Context, reason error) error {
			require.Equal(t, errHandler, reason)
			if lost--; lost >= 0 {
				return errors.New("away")
			}
			return nil
		}
		require.Equal(t, inbox.Verdict{Err: errHandler}, c.Handle(m))
	}, outbox.WithMaxAttempts(3))
}
