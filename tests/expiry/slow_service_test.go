package expiry_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// One record expires in every round of the janitor. Rewriting its run each time would take over 30 kB per key.
func TestSlowServiceWritesLittle(t *testing.T) {
	const keys, mostBytesPerKey = 600, 10_000
	synctest.Test(t, func(t *testing.T) {
		var file *bolt.DB
		pageBytes := func() int64 {
			stats := file.Stats()
			return stats.TxStats.GetPageAlloc()
		}
		hooks := engine.Hooks{LogAfter: -1, Tap: func(db *bolt.DB, _ *wal.Config) { file = db }}
		store := open(t, newPath(t), hook.With(noGrace, hooks))
		removed := 0
		janitor, err := idem.StartJanitor(store, idem.JanitorConfig{OnRound: func(n int, _ error) { removed += n }})
		require.NoError(t, err)
		live := func(first int) {
			for i := range keys {
				put(t, store, first+i, 1, keys*time.Minute+time.Second)
				synctest.Sleep(time.Minute)
			}
			require.NoError(t, hook.WaitForMerge(store))
		}
		live(0)
		before := pageBytes()
		live(keys)
		require.NoError(t, janitor.Close())
		require.Equal(t, keys, removed)
		require.Less(t, (pageBytes()-before)/keys, int64(mostBytesPerKey))
	})
}
