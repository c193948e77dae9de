package render

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBelowDELFindsEveryByteInEveryPlace(t *testing.T) {
	t.Parallel()
	const size = 19
	for c := range 256 {
		for at := range size {
			b, want := bytes.Repeat([]byte{0x7e}, size), size
			if b[at] = byte(c); c >= 0x7f {
				want = at
			}
			require.Equal(t, want, belowDEL(b), "%#x at %d", c, at)
		}
	}
}
