package guard_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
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
				first, opts := g, []idem.CallOption{}
				if source == "marker" {
					first, opts = memoryGuard(t), append(opts, private.With(private.Rules{Decider: &oneMarker{}}))
				}
				_, err := idem.Do(t.Context(), first, order, pay, returns("text", c.returned), opts...)
				require.Equal(t, c.returned == nil, err == nil, err)

				events = nil
				_, err = idem.Do(t.Context(), g, order, pay, mustNotRun[int](t), opts...)
				require.ErrorIs(t, err, c.replayed)
				require.Len(t, events, 1)
				require.Equal(t, idem.EventReplayed, events[0].Kind)
				require.Equal(t, err, events[0].Err)
			})
		}
	}
}
