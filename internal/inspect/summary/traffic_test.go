package summary

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/chart"
)

var now = time.Date(2026, 11, 30, 12, 59, 0, 0, time.UTC)

// hour returns what happened so many hours ago.
func hour(ago int, scopes map[string]idem.CallCounts) idem.HourCounts {
	h := idem.HourCounts{Hour: now.Truncate(time.Hour).Add(-time.Duration(ago) * time.Hour), Scopes: scopes}
	for _, counts := range scopes {
		h.Add(counts)
	}
	return h
}

func events(kind idem.EventKind, n uint64) idem.CallCounts {
	return idem.CallCounts{Events: map[idem.EventKind]uint64{kind: n}}
}

// TestSpans: hours and days are those of the clock, and what lies outside of them is left out.
func TestSpans(t *testing.T) {
	t.Parallel()
	var history []idem.HourCounts
	for _, at := range []struct {
		ago   int
		calls uint64
	}{{13*24 + 13, 1}, {13*24 + 12, 2}, {24, 4}, {23, 8}, {13, 16}, {12, 32}, {0, 64}, {-1, 128}} {
		history = append(history, hour(at.ago, map[string]idem.CallCounts{"order": events(idem.EventExecuted, at.calls)}))
	}
	calls := func(c *Calls) (calls []uint64) {
		for _, p := range c.Periods {
			calls = append(calls, p.Calls())
		}
		return calls
	}
	day := AllCalls(history, LastDay(now))
	require.Equal(t, time.Date(2026, 11, 29, 13, 0, 0, 0, time.UTC), day.Begin)
	hours := calls(day)
	require.Len(t, hours, 24)
	require.Equal(t, []uint64{8, 16, 32, 64}, []uint64{hours[0], hours[10], hours[11], hours[23]})
	require.EqualValues(t, 120, day.Sum.Calls())

	fortnight := AllCalls(history, LastFortnight(now))
	require.Equal(t, time.Date(2026, 11, 17, 0, 0, 0, 0, time.UTC), fortnight.Begin)
	require.Equal(t, []uint64{2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 28, 224}, calls(fortnight))
}

// TestByScope: the scope that the trouble comes from is first, whatever its traffic.
func TestByScope(t *testing.T) {
	t.Parallel()
	failed := events(idem.EventReleased, 3)
	failed.Failures = map[string]uint64{"timeout": 2}
	failed.Events[idem.EventMismatch] = 1
	history := []idem.HourCounts{
		hour(1, map[string]idem.CallCounts{"busy": events(idem.EventExecuted, 1000), idem.OtherScopes: events(idem.EventFailed, 100)}),
		hour(0, map[string]idem.CallCounts{"busy": events(idem.EventReplayed, 1000), "quiet": events(idem.EventExecuted, 1), "troubled": failed}),
		hour(30, map[string]idem.CallCounts{"gone": events(idem.EventFailed, 1)}),
	}
	scopes := CallsByScope(history, LastDay(now), 10)
	var names []string
	for _, s := range scopes {
		names = append(names, s.Name)
	}
	require.Equal(t, []string{"troubled", "busy", "quiet", idem.OtherScopes}, names)
	require.Equal(t, []Reason{{"timeout", true, 2}, {"mismatch", false, 1}, {"not known", true, 1}}, Reasons(scopes[0].Sum))

	ranking := ScopeRanking(scopes)
	require.Len(t, ranking.Rows, 4)
	require.Len(t, CallsByScope(history, LastDay(now), 2), 2)
	require.Equal(t, "2 calls timed out, 1 call reused a key with different input, 1 call failed for an unrecorded reason", ranking.Rows[0].Note)
	require.Equal(t, []string{"2,000", "50%", "0", "0", "–"}, ranking.Rows[1].Figures)
}

// TestTroubles: at most two reasons of each sort are drawn apart, and none is left out.
func TestTroubles(t *testing.T) {
	t.Parallel()
	c := events(idem.EventReleased, 100)
	c.Failures = map[string]uint64{"timeout": 50, "panic": 30, "a\x1b": 20}
	c.Events[idem.EventRejected] = 7
	drawn := AllCalls([]idem.HourCounts{hour(0, map[string]idem.CallCounts{"order": c})}, LastDay(now)).troubles()
	require.Equal(t, "timeout 50, panic 30, rejected 7, others 20.", drawn.Summary)
	require.Equal(t, chart.ToneQuiet, drawn.Series[3].Tone)
	require.InDelta(t, 20, drawn.Series[3].Values[23], 0)
}

func TestDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		12500 * time.Microsecond: "12.5ms", 1250 * time.Millisecond: "1.25s", 100 * time.Second: "100s", 630 * time.Second: "10.5m", 100_000 * time.Second: "27.8h",
	} {
		require.Equal(t, want, FormatDuration(d))
	}
}
