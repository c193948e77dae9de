package waitline

import (
	"math/bits"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHighestTakesFewQueries(t *testing.T) {
	t.Parallel()
	for _, gap := range []int64{1, 3} {
		var taken []int64
		for last := gap; last < 2000; last += gap {
			taken = append(taken, last)
			queries := 0
			got, err := highest(1, func(first int64) (int64, error) {
				queries++
				if i, _ := slices.BinarySearch(taken, first); i < len(taken) {
					return taken[i], nil // Linux reports the oldest lock
				}
				return 0, nil
			})
			require.NoError(t, err)
			require.Equal(t, last, got)
			require.LessOrEqual(t, queries, 4*bits.Len64(uint64(last)))
		}
	}
}
