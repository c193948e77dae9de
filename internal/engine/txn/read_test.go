package txn

import (
	"crypto/sha256"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPairHash: a value that looks like the next pair is not taken for it.
func TestPairHash(t *testing.T) {
	t.Parallel()
	sum := func(pairs ...string) [sha256.Size]byte {
		h := newPairHash()
		for i := 0; i < len(pairs); i += 2 {
			h.add([]byte(pairs[i]), []byte(pairs[i+1]))
		}
		return h.sum()
	}
	two := sum("a", "x", "b", "y")
	for _, lengths := range []string{"\x00\x00\x00\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x00\x00\x00\x00"} {
		for _, others := range []string{"\x00\x00\x00\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x00\x00\x00\x00"} {
			require.NotEqual(t, two, sum("a", "x"+lengths+others+"by"))
			require.NotEqual(t, two, sum("ax"+lengths+others+"b", "y"))
		}
	}
	require.NotEqual(t, sum("a", "xy"), sum("ax", "y"))
}
