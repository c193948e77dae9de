package overlay_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/overlay"
)

const keys = 100

func key(i int) []byte { return fmt.Appendf(nil, "%03d", i) }

func TestSnapshotsMatchCopiesOfAMap(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	var writes overlay.Writes
	model := make(map[string][]byte)
	views, models := []overlay.View{writes.Snapshot()}, []map[string][]byte{nil}
	for i := range 400 {
		k, value := key(random.IntN(keys)), [][]byte{nil, nil, {}, key(i)}[random.IntN(4)]
		writes.Set(k, value)
		model[string(k)] = value
		if random.IntN(10) == 0 {
			views, models = append(views, writes.Snapshot()), append(models, maps.Clone(model))
		}
	}
	for i, view := range views {
		requireSame(t, models[i], view)
	}
	requireSame(t, model, writes.View)
}

func requireSame(t *testing.T, model map[string][]byte, view overlay.View) {
	t.Helper()
	var order []string
	for k, value := range view.All() {
		require.Equal(t, model[string(k)], value)
		order = append(order, string(k))
	}
	require.Equal(t, slices.Sorted(maps.Keys(model)), order)
	for i := range keys {
		want, written := model[string(key(i))]
		got, found := view.Get(key(i))
		require.Equal(t, want, got)
		require.Equal(t, written, found)
		for _, to := range [][]byte{nil, key(i - 1), key(i), key(i + 3)} {
			within := slices.DeleteFunc(slices.Clone(order), func(k string) bool {
				return k < string(key(i)) || to != nil && k > string(to)
			})
			require.Equal(t, len(within) > 0, view.Touches(key(i), to))
			puts := slices.DeleteFunc(within, func(k string) bool { return model[k] == nil })
			first, value := view.FirstPut(key(i), to)
			require.Equal(t, append(puts, "")[0], string(first))
			require.Equal(t, model[string(first)], value)
		}
	}
}
