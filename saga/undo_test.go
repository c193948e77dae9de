package saga_test

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

var errDeclined = errors.New("declined")

// TestSagaAsksTheGuardsClassifier: an error that only the guard's own classifier takes
// for final undoes the work, and whatever that says of the undoing changes nothing.
func TestSagaAsksTheGuardsClassifier(t *testing.T) {
	t.Parallel()
	for name, outcome := range map[string]idem.Outcome{"nothing": idem.OutcomeNothing, "unknown": idem.OutcomeUnknown, "permanent": idem.OutcomePermanent} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(func(point string) error {
				if point == "before do parcel" {
					return errDeclined
				}
				return nil
			})
			classify := func(err error) idem.Outcome {
				if errors.Is(err, errDeclined) {
					return idem.OutcomePermanent
				}
				return outcome
			}
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithClassifier(classify), idem.WithError("declined", errDeclined))
			require.NoError(t, err)
			for range 2 {
				_, err = idem.Do(t.Context(), g, key, nil, saga.Func(w.trip))
				requireFailed(t, err, "declined")
				require.ErrorIs(t, err, errDeclined)
				require.Equal(t, []string{"do seat", "do charge", "undo charge", "undo seat"}, w.log)
			}
		})
	}
}

func TestSagaAfterAnUnmarkedError(t *testing.T) {
	t.Parallel()
	_, innerFailure := idem.Do(t.Context(), newGuard(t, idem.FailClosed()), key, nil,
		func(context.Context, *idem.Attempt) (int, error) { return 0, idem.Permanent(errDeclined) })
	for name, c := range map[string]struct {
		first, retry error
		log          []string
	}{
		"plain":         {errDeclined, nil, []string{"do seat", "do charge", "do parcel"}},
		"timeout":       {context.DeadlineExceeded, idem.ErrInterrupted, []string{"do seat"}},
		"inner failure": {innerFailure, idem.ErrFailed, []string{"do seat", "undo seat"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGuard(t, idem.FailClosed())
			w := newWorld(func(point string) error {
				if point == "before do charge" {
					return c.first
				}
				return nil
			})
			_, err := idem.Do(t.Context(), g, key, nil, saga.Func(w.trip))
			require.Error(t, err)

			w.trouble = func(string) error { return nil }
			_, err = idem.Do(t.Context(), g, key, nil, saga.Func(w.trip))
			require.ErrorIs(t, err, c.retry)
			require.Equal(t, c.log, w.log)
		})
	}
}

// TestSagaUndoIsTriedAgain whatever it fails with, also where a person would have to
// settle an interrupted attempt. The cause is not lost over it.
func TestSagaUndoIsTriedAgain(t *testing.T) {
	t.Parallel()
	for _, trouble := range []error{
		context.DeadlineExceeded, context.Canceled, &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded},
		idem.Unknown(errors.New("no answer")), idem.Permanent(errors.New("no such seat")), errors.New("down"),
	} {
		t.Run(trouble.Error(), func(t *testing.T) {
			t.Parallel()
			broken := true
			w := newWorld(func(point string) error {
				switch {
				case point == "before do charge":
					return idem.Permanent(errDeclined)
				case point == "before undo seat" && broken:
					return trouble
				}
				return nil
			})
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithError("declined", errDeclined)) // which fails closed
			require.NoError(t, err)
			for range 2 {
				_, err := idem.Do(t.Context(), g, key, nil, saga.Func(w.trip))
				var undo *saga.UndoError
				require.ErrorAs(t, err, &undo)
				require.NotErrorIs(t, err, idem.ErrInterrupted)
				rec, err := g.Store().Get(t.Context(), key)
				require.NoError(t, err)
				require.True(t, rec.Resume)
			}
			broken = false
			_, err = idem.Do(t.Context(), g, key, nil, saga.Func(w.trip))
			requireFailed(t, err, "declined")
			require.ErrorIs(t, err, errDeclined, "it was named")
			require.Equal(t, []string{"do seat", "undo seat"}, w.log)
		})
	}
}

// TestSagaUndoesForACallerThatHasGone: who hangs up does not keep the work from being
// undone, and gets the reason recorded.
func TestSagaUndoesForACallerThatHasGone(t *testing.T) {
	t.Parallel()
	for _, point := range []string{"before do charge", "after do charge", "at the end"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			ctx, hangUp := context.WithCancel(t.Context())
			w := newWorld(func(at string) error {
				if at == point {
					hangUp()
					return idem.Permanent(errDeclined)
				}
				return nil
			})
			g := newGuard(t, idem.FailClosed())
			_, err := idem.Do(ctx, g, key, nil, saga.Func(w.trip))
			requireFailed(t, err, "declined")
			require.Zero(t, w.done["seat"])
			require.Equal(t, "undo seat", w.log[len(w.log)-1])
		})
	}
}

// TestSagaKeepsRoomToUndo: results near the limit never keep a step from being undone.
func TestSagaKeepsRoomToUndo(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1000, 100_000, 300_000, idem.MaxStepBytes - 34_000, idem.MaxStepBytes - 100, idem.MaxStepBytes, 2 * idem.MaxStepBytes} {
		for _, end := range []error{nil, idem.Permanent(errors.New("no"))} {
			done, undone := 0, 0
			g := newGuard(t, idem.FailClosed())
			work := saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
				for i := range 12 {
					_, err := saga.Step(ctx, s, strings.Repeat("n", 99)+string(rune('a'+i)), func(context.Context) (string, error) { done++; return strings.Repeat("x", size), nil },
						func(_ context.Context, result string) error {
							require.Len(t, result, size)
							undone++
							return nil
						})
					if err != nil {
						return 0, err
					}
				}
				return 7, end
			})
			_, err := idem.Do(t.Context(), g, key, nil, work)
			if size == 1000 && end == nil {
				require.NoError(t, err)
				require.Zero(t, undone)
				continue
			}
			require.ErrorIs(t, err, idem.ErrFailed, size)
			require.Positive(t, done)
			require.Equal(t, done, undone, size)
		}
	}
}

// TestSagaIsNotUndoneForASlip: what a program did wrong, and what somebody else could not
// keep, says nothing about the steps.
func TestSagaIsNotUndoneForASlip(t *testing.T) {
	t.Parallel()
	tests := map[string]func(ctx context.Context, s *saga.Saga) error{
		"a result that cannot be stored": func(ctx context.Context, s *saga.Saga) error {
			_, err := saga.Step(ctx, s, "slip", func(context.Context) (chan int, error) { return nil, nil }, nil)
			return err
		},
		"a step without a name": func(ctx context.Context, s *saga.Saga) error {
			_, err := saga.Step(ctx, s, "", func(context.Context) (int, error) { return 0, nil }, nil)
			return err
		},
		"a value that another call could not keep": func(ctx context.Context, s *saga.Saga) error {
			_, err := saga.Step(ctx, s, "slip", func(context.Context) (int, error) { return 0, idem.ErrValueNotKept },
				func(context.Context, int) error { return errors.New("it was not done") })
			return err
		},
	}
	for name, slip := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(func(string) error { return nil })
			_, err := idem.Do(t.Context(), newGuard(t, idem.FailClosed()), key, nil, saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
				return 0, errors.Join(w.step(ctx, s, "seat"), slip(ctx, s))
			}))
			require.Error(t, err)
			require.NotErrorIs(t, err, idem.ErrFailed)
			require.Equal(t, []string{"do seat"}, w.log)
		})
	}
}
