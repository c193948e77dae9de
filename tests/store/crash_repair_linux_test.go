package store_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestTortureRepairCrash cuts the power during a repair. No key may become absent or outdated, and the next repair must finish.
func TestTortureRepairCrash(t *testing.T) {
	t.Parallel()
	path, want := filepath.Join(hook.MemoryDir(t), "idem.db"), map[idem.Key]idem.Record{}
	size, config := os.Getpagesize(), hook.WithJournal(idem.BoltConfig{})
	scale := size / 4096 // the last level must go to the tree, and fill several of its pages
	config.SegmentBytes *= int64(scale)
	s := openFault(t, path, config)
	for level, keys := range []int{120, 80, 15} { // two runs and the tree
		for i := range keys {
			rec := idem.Record{Key: scatteredKey(i), State: idem.Completed, Value: []byte(faultValue(1000*level+i, 300*scale)), ExpiresAt: s.Now().Add(oneDay)}
			var err error
			if level == 0 {
				want[rec.Key], err = s.Create(t.Context(), rec)
			} else {
				want[rec.Key], err = s.Swap(t.Context(), want[rec.Key].Version, rec)
			}
			require.NoError(t, err)
		}
		if level < 2 {
			require.NoError(t, hook.WaitForMerge(s))
		}
	}
	require.NoError(t, s.Close())
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	pages := map[string]int{
		"tree leaf": bytes.Index(file, want[scatteredKey(10)].Value) / size, "table leaf": bytes.Index(file, want[scatteredKey(50)].Value) / size,
	}
	inFile(t, path, func(tx *bolt.Tx) error {
		pages["tree root"] = int(tx.Bucket([]byte("idem.records")).Root())
		return nil
	})
	for name, page := range pages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			corrupt := bytes.Clone(file)
			clear(corrupt[page*size:][:size])
			torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
				require.Equal(t, name != "tree root", crashRepair(t, corrupt, want, random) > 0, "only a leaf takes records with it")
			})
		})
	}
}

// crashRepair returns how many keys the repair loses.
func crashRepair(t *testing.T, file []byte, want map[idem.Key]idem.Record, random *rand.Rand) int {
	path, config := filepath.Join(hook.MemoryDir(t), "idem.db"), idem.BoltConfig{}
	rejected := func() (n int) {
		s := openFault(t, path, idem.BoltConfig{ReadOnly: true})
		listed, reported := map[idem.Key]uint64{}, false
		for rec, err := range s.Scan(t.Context(), idem.Query{}) {
			require.NotZero(t, rec.Key, "the scan stops: %v", err)
			listed[rec.Key], reported = rec.Version, reported || err != nil
		}
		for key, rec := range want {
			got, err := s.Get(t.Context(), key)
			if err != nil {
				require.ErrorIs(t, err, idem.ErrCorrupt)
				require.True(t, reported)
				n++
			} else {
				require.Equal(t, rec.Value, got.Value)
			}
			require.Equal(t, got.Version, listed[key])
		}
		require.NoError(t, s.Close())
		return n
	}
	repair := func(c idem.BoltConfig) {
		s := openFault(t, path, c)
		for key := range want {
			_, _ = s.Get(t.Context(), key) // Expire repairs what a read has met
		}
		_, err := s.Expire(t.Context(), 1)
		require.NoError(t, err)
		require.NoError(t, s.Close())
		requireSound(t, path)
	}
	require.NoError(t, os.WriteFile(path, file, 0o600))
	require.Positive(t, rejected())
	log, recorded := recordDisk(t, path, config)
	repair(recorded)
	lost, moments := rejected(), torture.Size(100, 4)
	log.crashes(func(c *crash) {
		if random.IntN(len(log.events)) < moments {
			c.image(random).write(t, path)
			rejected()
			repair(config)
			require.Equal(t, lost, rejected(), "moment %d", c.at)
		}
	})
	return lost
}
