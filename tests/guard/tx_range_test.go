package guard_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestTxRangeMatchesAMap writes between and during loops, which end early. Another transaction
// writes to the bucket before each commit, so that every read is checked against the file.
func TestTxRangeMatchesAMap(t *testing.T) {
	t.Parallel()
	s, random, model := openTxStore(t), rand.New(rand.NewPCG(1, 1)), make(map[string]string)
	key := func() string { return string(rune('a' + random.IntN(12))) }
	write := func(b *idem.Bucket) {
		k, value := key(), strconv.Itoa(random.Int())
		if random.IntN(2) == 0 {
			delete(model, k)
			require.NoError(t, b.Delete([]byte(k)))
			return
		}
		model[k] = value
		require.NoError(t, b.Put([]byte(k), []byte(value)))
	}
	for round := range 60 {
		runs := 0
		require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
			runs++
			require.Equal(t, 1, runs, "nothing that it read has changed")
			b := tx.Bucket("b")
			for range 8 {
				write(b)
				from, to, before := []string{"", "c"}[random.IntN(2)], key(), maps.Clone(model)
				want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < from || k > to })
				for p, err := range b.Range([]byte(from), []byte(to)) {
					require.NoError(t, err)
					require.NotEmpty(t, want)
					require.Equal(t, want[0]+"="+before[want[0]], string(p.Key)+"="+string(p.Value))
					clear(p.Key)
					clear(p.Value)
					write(b)
					if want = want[1:]; random.IntN(3) == 0 {
						want = nil
						break
					}
				}
				require.Empty(t, want)
			}
			put(t, s, "b", "z", strconv.Itoa(round))
			return nil
		}))
	}
}

// TestTxRangeNoticesAnInsertAmongItsDeletions has a transaction empty a queue from its front, while
// another one inserts a key where the first has already been.
func TestTxRangeNoticesAnInsertAmongItsDeletions(t *testing.T) {
	t.Parallel()
	s := openTxStore(t)
	for _, key := range []string{"a", "c", "d", "e"} {
		put(t, s, "queue", key, "v")
	}
	var taken string
	inserted := false
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		queue := tx.Bucket("queue")
		for taken = ""; len(taken) < 4; {
			for p, err := range queue.Range(nil, nil) {
				require.NoError(t, err)
				require.NoError(t, queue.Delete(p.Key))
				taken += string(p.Key)
				break
			}
			if len(taken) == 3 && !inserted {
				inserted = true
				put(t, s, "queue", "b", "v")
			}
		}
		return nil
	}))
	require.Equal(t, "abcd", taken)
}
