package runner

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/idembolt/idem/internal/result"
)

// marked returns the bytes of the pieces, with the stream of each in its highest bit.
func marked(pieces ...result.Piece) (all []byte) {
	for _, c := range pieces {
		for _, b := range c.Data {
			all = append(all, b|byte(c.Stream-result.Stdout)<<7)
		}
	}
	return all
}

func TestFailureKeepsStartAndEnd(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		keep := rapid.SampledFrom([]int64{2, 101, MaxChunks, 100_000, 1 << 30}).Draw(t, "keep")
		r := &recorder{room: keep, end: lastOutput{keep: keep}}
		var printed []byte
		for _, size := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 63, 8191, maxFrame}), 1, 20).Draw(t, "sizes") {
			c := result.Piece{Stream: rapid.SampledFrom([]result.Stream{result.Stdout, result.Stderr}).Draw(t, "stream")}
			for i := range size {
				c.Data = append(c.Data, byte((len(printed)+i)%127))
			}
			r.add(c.Stream, c.Data)
			printed = append(printed, marked(c)...)
		}
		var res Result
		r.fill(&res)
		res.KeepEnd()
		defer res.Large.Close()

		total, start := int64(len(printed)), marked(res.Chunks...)
		if total <= min(keep, MaxChunks) {
			require.Nil(t, res.End)
			require.Equal(t, printed, start)
			return
		}
		end := marked(res.End.Chunks...)
		require.Equal(t, printed[res.End.Offset:], end)
		require.Len(t, end, int(min(maxEnd, keep/2)))
		require.LessOrEqual(t, len(start)+len(end), MaxChunks)
		require.Equal(t, printed[:len(start)], start)
		if res.Large != nil {
			file, err := res.Large.Reader()
			require.NoError(t, err)
			frames, err := io.ReadAll(file)
			require.NoError(t, err)
			start = nil
			require.NoError(t, result.NewOutputDecoder(func(c result.Piece) { start = append(start, marked(c)...) }).Decode(frames))
			require.EqualValues(t, len(start), res.Large.Bytes())
			require.Equal(t, printed[:len(start)], start)
		}
		require.Equal(t, total, int64(len(start))+res.NotKept)
		if total > keep {
			require.EqualValues(t, keep, len(start)+len(end))
		}
	})
}

func TestEndIsSmallHoweverItIsChopped(t *testing.T) {
	t.Parallel()
	last := lastOutput{keep: 1 << 20}
	for range 10_000 {
		last.add(result.Stdout, []byte("a"))
		last.add(result.Stderr, []byte("b"))
	}
	end := last.end()
	require.Len(t, end.Chunks, maxEndChanges)
	require.EqualValues(t, 20_000-maxEndChanges, end.Offset)
}
