package boltfile

import (
	"math"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProbeOfTheAddressSpace(t *testing.T) {
	t.Parallel()
	require.True(t, canMap(1<<20))
	if strconv.IntSize == 64 {
		require.False(t, canMap(math.MaxInt/2))
		require.Zero(t, ProcessLimit())
	}
}
