package each

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/result"
)

// orderRig is an outputOrder that prints into buffers.
type orderRig struct {
	*outputOrder
	file           spillFile
	stdout, stderr bytes.Buffer
}

func newOrderRig(t *testing.T) *orderRig {
	r := &orderRig{}
	r.outputOrder = newOutputOrder(&r.file, func(h *heldOutput) { require.NoError(t, h.release(&r.stdout, &r.stderr)) })
	t.Cleanup(r.file.close)
	return r
}

// write reports whether the temporary file worked.
func (r *orderRig) write(p *place, stream result.Stream, data []byte) bool {
	h := &heldOutput{file: &r.file}
	err := h.add(stream, data)
	return r.add(p, h) == nil && err == nil
}

// Items print and finish in random order, and some never finish. Even without a temporary file, nothing is lost.
func TestOutputOrder(t *testing.T) {
	for _, c := range []struct {
		open     int
		writable bool
	}{{1, true}, {8, true}, {3 * placesInMemory, true}, {8, false}, {3 * placesInMemory, false}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			if missing := filepath.Join(t.TempDir(), "missing"); !c.writable {
				t.Setenv("TMPDIR", missing)
				t.Setenv("TMP", missing)
			}
			r, random, ok := newOrderRig(t), rand.New(rand.NewPCG(1, 2)), true
			var places []*place
			var open []int
			var want [result.Stderr + 1][1000][]byte
			for len(places) < len(want[0]) {
				if len(open) < c.open {
					open, places = append(open, len(places)), append(places, r.join())
					continue
				}
				at := random.IntN(len(open))
				i := open[at]
				if random.IntN(3) == 0 {
					ok = r.leave(places[i]) == nil && ok
					open = slices.Delete(open, at, at+1)
					continue
				}
				stream, data := result.Stdout+result.Stream(random.IntN(2)), fmt.Appendf(nil, "%d:%d\n", i, random.Uint32())
				if random.IntN(50) == 0 {
					data = bytes.Repeat(data, random.IntN(maxTail/4))
				}
				ok = r.write(places[i], stream, data) && ok
				want[stream][i] = append(want[stream][i], data...)
			}
			require.True(t, bytes.HasPrefix(r.stdout.Bytes(), slices.Concat(want[result.Stdout][:open[0]+1]...)), "output waits needlessly")
			r.flush()
			require.Equal(t, c.writable, ok)
			require.True(t, bytes.Equal(slices.Concat(want[result.Stdout][:]...), r.stdout.Bytes()))
			require.True(t, bytes.Equal(slices.Concat(want[result.Stderr][:]...), r.stderr.Bytes()))
			require.Zero(t, r.file.size, "blocks were not freed")
		})
	}
}

func TestOutputOrderIsBoundedBehindSlowItems(t *testing.T) {
	const items, line = 20_000, "one short line of output\n"
	for _, slow := range []int{1, 2 * placesInMemory} {
		r := newOrderRig(t)
		for range slow {
			r.join()
		}
		for range items / 2 {
			first, second := r.join(), r.join()
			for _, p := range []*place{second, first} {
				require.True(t, r.write(p, result.Stdout, []byte(line)))
				require.NoError(t, r.leave(p))
			}
		}
		require.Equal(t, slow, r.places)
		require.LessOrEqual(t, len(r.last.held.tail), maxTail)
		require.Less(t, r.file.size, int64(2*items*len(line)))
		r.flush()
		require.Equal(t, items*len(line), r.stdout.Len())
	}
}

func TestSpillFileIsReusedWhileNeverEmpty(t *testing.T) {
	r, large := newOrderRig(t), make([]byte, 2*maxTail)
	window := []*place{r.join(), r.join(), r.join()}
	for range 20 {
		window = append(window, r.join())
		require.True(t, r.write(window[3], result.Stdout, large))
		require.NoError(t, r.leave(window[0]))
		window = window[1:]
		require.Less(t, r.file.size, int64(5*len(large)))
	}
}
