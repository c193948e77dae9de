package guard_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

// oneMarker keeps the outcome of one key, as the application's database does.
type oneMarker struct{ marker *idem.Record }

func (d *oneMarker) Decide(ctx context.Context, m *rules.Marked[idem.Record]) error {
	if d.marker != nil {
		return m.Adopt(*d.marker)
	}
	rec, err := m.Run(ctx)
	d.marker = &rec
	return err
}

type doFunc[T any] = func(context.Context, *idem.Guard, idem.Key, any, func(context.Context, *idem.Attempt) (T, error), ...idem.CallOption) (idem.Result[T], error)

// doMarked returns idem.Do for calls that the marker decides.
func doMarked[T any](marker *oneMarker) doFunc[T] {
	return func(ctx context.Context, g *idem.Guard, key idem.Key, input any,
		fn func(context.Context, *idem.Attempt) (T, error), opts ...idem.CallOption,
	) (idem.Result[T], error) {
		return idem.Internal.DoMarked(ctx, g, key, input, marker, fn, opts...)
	}
}

func TestReplayEventHasTheErrorOfTheCall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ returned, replayed error }{
		"another type": {nil, idem.ErrUndecodable},
		"a failure":    {idem.Permanent(context.DeadlineExceeded), idem.ErrFailed},
	} {
		for _, source := range []string{"record", "marker"} {
			t.Run(name+" in a "+source, func(t *testing.T) {
				t.Parallel()
				var events []idem.Event
				g := memoryGuard(t, idem.WithObserver(func(e idem.Event) { events = append(events, e) }))
				first, doText, doNumber := g, idem.Do[string], idem.Do[int]
				if source == "marker" {
					marker := &oneMarker{}
					first, doText, doNumber = memoryGuard(t), doMarked[string](marker), doMarked[int](marker)
				}
				_, err := doText(t.Context(), first, order, pay, returns("text", c.returned))
				require.Equal(t, c.returned == nil, err == nil, err)

				events = nil
				_, err = doNumber(t.Context(), g, order, pay, mustNotRun[int](t))
				require.ErrorIs(t, err, c.replayed)
				require.Len(t, events, 1)
				require.Equal(t, idem.EventReplayed, events[0].Kind)
				require.Equal(t, err, events[0].Err)
			})
		}
	}
}
