package fields

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONNamesItsDepthLimit(t *testing.T) {
	nested := func(n int) []byte { return []byte(strings.Repeat("[", n) + strings.Repeat("]", n)) }
	_, err := JSON(nested(10_000))
	require.NoError(t, err)
	_, err = JSON(nested(10_001))
	require.ErrorContains(t, err, "more than 10,000 levels")
	_, err = JSON([]byte("[["))
	require.EqualError(t, err, "the JSON is malformed")
}

// The test is not parallel, because it measures the process.
func TestRejectedJSONIsNotCopied(t *testing.T) {
	for _, unit := range []string{"[", "x"} {
		data := []byte(strings.Repeat(unit, 10<<20))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := JSON(data)
		runtime.ReadMemStats(&after)
		require.Error(t, err)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(len(data)/2), unit)
	}
}
