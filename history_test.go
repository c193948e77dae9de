package idem

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/core/history"
)

// The history spells out the kinds and the reserved scopes, because it cannot import them.
func TestHistoryKnowsEveryKind(t *testing.T) {
	t.Parallel()
	for _, kind := range EventKinds() {
		for _, enc := range [][]byte{storedHour(Event{Kind: kind}), fmt.Appendf(nil, `{%q:1}`, kind)} {
			stored, err := history.Decode(enc)
			require.NoError(t, err)
			require.Equal(t, map[EventKind]uint64{kind: 1}, newHourCounts(time.Time{}, stored).Scopes[OtherScopes].Events)
		}
	}
}

func TestDurationBounds(t *testing.T) {
	t.Parallel()
	bounds := DurationBounds()
	require.Equal(t, 10*time.Microsecond, bounds[0])
	require.Equal(t, 100_000*time.Second, bounds[len(bounds)-1])
	for _, limit := range []time.Duration{time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, 5 * time.Second} {
		require.Contains(t, bounds, limit)
	}
	for i, bound := range bounds {
		require.Equal(t, i, history.Bucket(bound))
		require.Equal(t, min(i+1, len(bounds)-1), history.Bucket(bound+1))
		if i > 0 {
			require.InDelta(t, 1.26, float64(bound)/float64(bounds[i-1]), 0.025)
		}
	}
}

func TestPercentiles(t *testing.T) {
	t.Parallel()
	d := make(Durations)
	require.Zero(t, d.Percentile(0.5))
	for i := range 100 {
		d.Add(time.Duration(i+1) * time.Millisecond)
	}
	d.Add(365 * 24 * time.Hour)
	require.EqualValues(t, 101, d.Count())
	for p, want := range map[float64]time.Duration{0: time.Millisecond, 0.5: 63 * time.Millisecond, 0.95: 100 * time.Millisecond, 1: 100_000 * time.Second} {
		require.Equal(t, want, d.Percentile(p), "%v", p)
	}
}

// TestHistoryOfQuietService: calls count at once, although nothing is written after them.
func TestHistoryOfQuietService(t *testing.T) {
	t.Parallel()
	g, err := Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	defer g.Close()
	for range 3 {
		_, err := Do(t.Context(), g, Key{Scope: "order", ID: "7"}, nil, func(context.Context, *Attempt) (string, error) { return "made", nil })
		require.NoError(t, err)
	}
	hours, err := g.Store().(*BoltStore).History(t.Context())
	require.NoError(t, err)
	total := newCallCounts()
	for _, h := range hours {
		total.Add(h.CallCounts)
	}
	require.EqualValues(t, 1, total.Events[EventExecuted])
	require.EqualValues(t, 2, total.Events[EventReplayed])
}
