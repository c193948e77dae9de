package run_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/run"
)

// TestExpired: how much of a run has run out is known in eighths of its tables, and whether anything has, exactly.
func TestExpired(t *testing.T) {
	t.Parallel()
	r := &run.Run{Tables: []*run.Table{
		{Bytes: 80, Ends: [9]int64{3, 4, 5, 6, 7, 8, 9, 10, 11}},
		{Bytes: 800, Ends: [9]int64{7, 7, 7, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64}},
	}}
	for now, want := range map[int64]int64{2: 0, 3: 0, 4: 10, 6: 30, 7: 240, 11: 280, 12: 280} {
		require.Equal(t, want, r.Expired(now), "at %d", now)
		require.Equal(t, now >= 3, r.HasExpired(now), "at %d", now)
	}
}

// TestEnds: a table knows when its items run out, in whatever order they were added.
func TestEnds(t *testing.T) {
	t.Parallel()
	db, items := open(t), map[string][]byte{}
	for i := range 80 {
		key := fmt.Sprintf("k/%03d", i)
		items[key] = value(key, 1, int64(80-i), 1)
	}
	table := write(t, db, nil, items)[0].Tables[0]
	require.Equal(t, [9]int64{1, 10, 20, 30, 40, 50, 60, 70, 80}, table.Ends)
}

func TestEndsBefore(t *testing.T) {
	t.Parallel()
	r := &run.Run{Tables: []*run.Table{{First: "a", Last: "c"}, {First: "d", Last: "m"}}}
	require.True(t, r.EndsBefore(run.Set{{After: "m"}, {After: "n"}}))
	require.False(t, r.EndsBefore(run.Set{{After: "m"}, {After: "l"}}))
	require.False(t, r.EndsBefore(run.Set{{}}))
	require.False(t, (&run.Run{}).EndsBefore(nil), "it has nothing")
}
