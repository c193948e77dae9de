package runvalue

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFramesCutAnywhere(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("e", 300) // its header has two bytes
	stored := slices.Concat([]byte{2 << 1, 'o', 'k', 0}, binary.AppendUvarint(nil, 300<<1|1), []byte(long), []byte{1 << 1, '!'})
	for cut := range stored {
		var f frames
		got := make(map[Stream]string)
		write := func(c Chunk) { got[c.Stream] += string(c.Data) }
		require.True(t, f.decode(stored[:cut], write) && f.decode(stored[cut:], write))
		require.Equal(t, map[Stream]string{Stdout: "ok!", Stderr: long}, got)
	}
	require.False(t, new(frames).decode(bytes.Repeat([]byte{0xff}, 11), nil))
}
