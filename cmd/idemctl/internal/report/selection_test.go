package report

import (
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func TestHistoryIsNarrowedByScopeAndHour(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 17, 13, 30, 0, 0, time.UTC)
	hour := func(ago time.Duration, calls map[string]uint64) idem.HourCounts {
		h := idem.HourCounts{Hour: now.Add(-ago).Truncate(time.Hour), Scopes: map[string]idem.CallCounts{}}
		for scope, n := range calls {
			h.Scopes[scope] = idem.CallCounts{Events: map[idem.EventKind]uint64{idem.EventExecuted: n}}
			h.Add(h.Scopes[scope])
		}
		return h
	}
	for _, c := range []struct {
		query      string
		calls      uint64
		incomplete bool
		ignored    int
	}{
		{"scope=acme", 101, true, 0},
		{"scope=acme-eu", 10, true, 0},
		{"prefix=acme", 111, true, 0},
		{"prefix=acme/&since=10m", 1, false, 0},
		{"prefix=acme/7&since=10m", 1, false, 1},
		{"since=100m", 1111, false, 0},
		{"since=90m&state=failed", 1, false, 1},
		{"scope=*-eu", 10, true, 0},
		{"match=*/7", 101, true, 1},
	} {
		form, err := url.ParseQuery(c.query)
		require.NoError(t, err)
		s := &statistics{info: idem.BoltInfo{Now: now}, history: []idem.HourCounts{
			hour(2*time.Hour, map[string]uint64{"acme": 100, idem.OtherScopes: 1000}), hour(0, map[string]uint64{"acme": 1, "acme-eu": 10}),
		}}
		s.filter.Selector, err = selector.Parse(form)
		require.NoError(t, err)
		s.Summary = summary.New(now, 1, s.history)
		s.Only = s.filter.At(now, 0)
		s.Add(&idem.Record{Key: idem.Key{Scope: "acme", ID: "7"}, State: idem.Failed}, "failed", nil)
		s.Reached("")
		s.narrowHistory()
		require.Equal(t, c.calls, s.calls().Sum.Calls(), c.query)
		require.Equal(t, c.incomplete, s.callsIncomplete, c.query)
		require.Len(t, s.ignoredByCalls(), c.ignored, c.query)
	}
}
