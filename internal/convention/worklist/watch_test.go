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
