package pagewalk

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRequestsAreAlignedAndWithinTheMap(t *testing.T) {
	t.Parallel()
	const k = 1 << 10
	mapped := make([]byte, 1024*k)
	for name, c := range map[string]struct {
		offset, length, kernelPage uint64
		want                       [][2]int // offsets and lengths
	}{
		"whole pages":              {8 * k, 16 * k, 4 * k, [][2]int{{8 * k, 16 * k}}},
		"a value within a page":    {8*k + 100, 8 * k, 4 * k, [][2]int{{8 * k, 8*k + 100}}},
		"larger pages in kernel":   {20 * k, 8 * k, 16 * k, [][2]int{{16 * k, 12 * k}}},
		"several requests":         {68 * k, 200 * k, 64 * k, [][2]int{{64 * k, 128 * k}, {192 * k, 76 * k}}},
		"pages above one request":  {260 * k, 300 * k, 256 * k, [][2]int{{256 * k, 256 * k}, {512 * k, 48 * k}}},
		"up to the end":            {1016 * k, 8 * k, 4 * k, [][2]int{{1016 * k, 8 * k}}},
		"beyond the end":           {1020 * k, 8 * k, 4 * k, nil},
		"before the map":           {math.MaxUint64 - 4*k, 16 * k, 4 * k, nil},
		"a length that wraps over": {8 * k, math.MaxUint64, 4 * k, nil},
	} {
		var got [][2]int
		eachRequest(mapped, c.offset, c.length, c.kernelPage, func(part []byte) {
			got = append(got, [2]int{len(mapped) - cap(part), len(part)})
		})
		require.Equal(t, c.want, got, name)
	}
}
