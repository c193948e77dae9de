package worklist_test

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/worklist"
)

func TestDuplicatesCountLikeTheirRecords(t *testing.T) {
	const many = 5 * worklist.MostSampled
	written := worklist.Stored{Items: new(int64), NotStarted: new(int64)}
	for i := range many {
		written.Repeats.Done.Repeat(strconv.Itoa(i))
	}
	for range 3 {
		written.Repeats.Other.Repeat("x")
	}
	value, err := json.Marshal(written)
	require.NoError(t, err)
	var list worklist.Stored
	require.NoError(t, json.Unmarshal(value, &list))

	for _, c := range []struct{ x, want worklist.Keys }{
		{worklist.Keys{Interrupted: 1, Retryable: 1}, worklist.Keys{Done: many, Interrupted: 3}},
		{worklist.Keys{Done: 1}, worklist.Keys{Done: many + 3}},
		{worklist.Keys{}, worklist.Keys{Done: many}},
	} {
		w := list.Watch(time.Now())
		for i := range many {
			w.MeetRepeats(strconv.Itoa(i), worklist.Keys{Done: 1})
		}
		w.MeetRepeats("x", c.x)
		var keys worklist.Keys
		require.Equal(t, c.want.Total(), list.Current(&keys, w).Duplicates)
		require.Equal(t, c.want, keys)
	}
}

func TestRemovalsOutsideTheSample(t *testing.T) {
	const items = 20 * worklist.MostSampled
	now := time.Now()
	for name, c := range map[string]struct {
		duplicates, removed, unlisted int
		later                         time.Duration
		want, delta                   int
	}{
		"one":               {removed: 1, want: 1},
		"many":              {removed: 5000, want: 5000},
		"duplicates":        {duplicates: 500},
		"expired":           {removed: 5000, later: 2 * time.Hour},
		"of an older list":  {unlisted: 5000},
		"behind older ones": {removed: 5000, unlisted: 5000, want: 5000, delta: 1000},
	} {
		list := worklist.Stored{Items: new(int64(items)), NotStarted: new(int64)}
		for i := range items + c.duplicates {
			list.AddDone(strconv.Itoa(i%items), now.Add(time.Hour))
		}
		list.CountRecorded()
		w := list.Watch(now.Add(c.later))
		for i := c.removed; i < items+c.unlisted; i++ {
			w.Meet(strconv.Itoa(i), true)
		}
		current := list.Current(new(worklist.Keys), w)
		require.InDelta(t, c.want, *current.NotStarted, float64(c.delta), name)
		require.Equal(t, c.delta > 0, current.Estimated, name)
	}
}
