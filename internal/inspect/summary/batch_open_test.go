package summary

import (
	"encoding/json"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/worklist"
)

func TestBatchCountsReleasedItems(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ open, released int }{{120, 0}, {120, 71}, {worklist.MostSampled, 1}, {20_000, 5000}} {
		items, notStarted := int64(c.open+3), int64(3)
		written := worklist.Stored{List: worklist.List{Items: &items, NotStarted: &notStarted}}
		for i := range c.open {
			written.Open.Add(strconv.Itoa(i))
		}
		value, err := json.Marshal(written)
		require.NoError(t, err)
		require.Less(t, len(value), 6000)
		var list worklist.Stored
		require.NoError(t, json.Unmarshal(value, &list))

		b := Batch{Scope: "s"}
		b.Watch(&list)
		for i := c.released; i < 2*c.open; i++ { // the scope also has the items of earlier lists
			b.Add(&idem.Record{Key: idem.Key{Scope: "s", ID: strconv.Itoa(i)}, State: idem.Completed}, "completed", nil)
		}
		b.setList(&list)
		require.Equal(t, c.open > worklist.MostSampled, b.List.Estimated)
		require.InDelta(t, c.released+3, *b.List.NotStarted, float64(c.open/(worklist.MostSampled+1)*50))

		b.Watch(nil)
		b.setList(&list)
		require.EqualValues(t, 3, *b.List.NotStarted, "a partial count proves no absence")
	}
}
