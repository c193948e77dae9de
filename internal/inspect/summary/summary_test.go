package summary_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

var now = time.Date(2026, 12, 17, 13, 30, 0, 0, time.UTC)

// TestTopListKeepsTheFirst compares with sorting everything.
func TestTopListKeepsTheFirst(t *testing.T) {
	t.Parallel()
	type element struct{ size, arrival int }
	rapid.Check(t, func(t *rapid.T) {
		top := summary.Top[element]{
			Limit: rapid.IntRange(0, 8).Draw(t, "limit"), Order: func(a, b *element) int { return cmp.Compare(a.size, b.size) },
		}
		var all []*element
		for i, size := range rapid.SliceOf(rapid.IntRange(0, 5)).Draw(t, "sizes") {
			all = append(all, &element{size, i})
			top.Add(all[i])
		}
		top.Sort()
		require.EqualValues(t, len(all), top.Count)
		if slices.SortStableFunc(all, top.Order); top.Limit > 0 {
			all = all[:min(top.Limit, len(all))]
		}
		require.Equal(t, all, top.First)
	})
}

// TestStuckAttempts checks that the largest scopes are kept, and that each attempt is compared with its own scope.
func TestStuckAttempts(t *testing.T) {
	t.Parallel()
	ran := func(took time.Duration, count uint64) idem.CallCounts {
		return idem.CallCounts{Ran: idem.Durations{took: count}}
	}
	s := summary.New(now, 2, []idem.HourCounts{{Scopes: map[string]idem.CallCounts{
		"few": ran(time.Millisecond, 19), "quick": ran(time.Second, 30), "slow": ran(time.Hour, 40),
	}}})
	for _, running := range []struct {
		scope string
		count int
		began time.Duration
	}{{"few", 1, time.Hour}, {"quick", 3, time.Hour}, {"quick", 1, time.Second}, {"slow", 2, 2 * time.Hour}, {"unknown", 1, 25 * time.Hour}} {
		for range running.count {
			s.Add(&idem.Record{Key: idem.Key{Scope: running.scope, ID: "1"}, State: idem.Processing, StartedAt: now.Add(-running.began)}, "processing", nil)
		}
	}
	s.Reached("")
	require.Equal(t, []*summary.Scope{{Name: "quick", Records: 4, Running: 4}, {Name: "slow", Records: 2, Running: 2}}, s.Scopes.First)
	require.EqualValues(t, 4, s.Stuck.Count)
	require.Len(t, s.Stuck.First, 2)
	require.Equal(t, "unknown", s.Stuck.First[0].Scope)
	require.Equal(t, "quick", s.Stuck.First[1].Scope)
}

func TestLeaseOfDeadOwnerOutlastsExpiry(t *testing.T) {
	t.Parallel()
	s := summary.New(now, 1, nil)
	s.Add(&idem.Record{State: idem.Processing, ExpiresAt: now.Add(-time.Hour), LeaseUntil: now.Add(time.Minute)}, "interrupted", new(bool))
	require.EqualValues(t, 1, s.ExpirePerHour[0])
	require.EqualValues(t, 1, s.OwnerGone)
}
