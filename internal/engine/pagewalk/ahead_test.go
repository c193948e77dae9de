package pagewalk

import (
	"encoding/binary"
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

func TestReadAheadIsBounded(t *testing.T) {
	t.Parallel()
	const pageSize, first, children = 4096, 1000, 200
	for name, c := range map[string]struct {
		finished  uint64 // leaves
		stride    int    // between the pages of two children
		low, high uint64
	}{
		"a lookup":            {1, 1, 0, 0},
		"a short scan":        {2, 1, first, first + 7},
		"a long scan":         {500, 1, first, first + 31},
		"descending pages":    {500, -1, first - 31, first},
		"small gaps":          {500, 8, first, first + 24},
		"gaps that cost more": {500, 10, first, first},
	} {
		branch := make([]byte, pageSize)
		for i := range children {
			binary.NativeEndian.PutUint64(branch[pageHeaderSize+i*elementSize+8:], uint64(first+i*c.stride))
		}
		a := readAhead{leaves: c.finished, leafBytes: pageSize}
		a.before(&Pages{meta: Meta{PageSize: pageSize, Pages: 10_000}}, &position{node: node{data: branch, count: children}})
		require.Equal(t, [2]uint64{c.low, c.high}, [2]uint64{a.low, a.high}, name)
	}
}
