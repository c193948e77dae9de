package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/run"
)

// A merge or a bulk change may continue a run that a flush has made.
func TestSharedFilterLearnsTheKeysOfLaterTables(t *testing.T) {
	t.Parallel()
	db := open(t)
	made := run.Run{ID: 1, Shared: run.Set{}.FilterToShare(100, 1)}
	for _, key := range []string{"a", "b"} {
		next := made
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			out := &run.Appender{Tx: tx, Run: &next}
			require.NoError(t, out.Put([]byte(key), value(key, 1, 1, 1), false))
			return out.Close()
		}))
		made = next
		require.True(t, run.Set{&made}.MayHold([]byte(key)))
	}
}
