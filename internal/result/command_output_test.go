package result

import (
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
		got := make(map[Stream]string)
		d := NewOutputDecoder(func(c Piece) { got[c.Stream] += string(c.Data) })
		require.NoError(t, d.Decode(stored[:cut]))
		require.NoError(t, d.Decode(stored[cut:]))
		require.True(t, d.whole())
		require.Equal(t, map[Stream]string{Stdout: "ok!", Stderr: long}, got)
	}
}

func TestDecoderRejectsWhatIsNoOutput(t *testing.T) {
	t.Parallel()
	for _, data := range []string{strings.Repeat("\x80", 20), "\x02a" + strings.Repeat("\xff", 11)} {
		require.ErrorIs(t, NewOutputDecoder(func(Piece) {}).Decode([]byte(data)), errFrame)
	}
	for _, cut := range []string{"\x80", "\x04", "\x04a", "\x02a\x03"} {
		d := NewOutputDecoder(func(Piece) {})
		require.NoError(t, d.Decode([]byte(cut)))
		require.False(t, d.whole(), "%q", cut)
	}
}
