package engine

import (
	"bytes"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// TestSpaceComesAndGoes compares a store with a map while commits and flushes find no space, items expire and holders are killed.
func TestSpaceComesAndGoes(t *testing.T) {
	t.Parallel()
	torture.Rounds(t, torture.Size(6, 2), func(t *testing.T, random *rand.Rand) {
		synctest.Test(t, func(t *testing.T) { spaceRound(t, random) })
	})
}

func TestWriteUsesSpaceThatTheCompactorReleased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openJournaled(t, filepath.Join(t.TempDir(), "idem.db"), nil)
		inRun.fill(t, db, 10, time.Now().Add(time.Minute))
		time.Sleep(time.Hour)
		require.Len(t, db.w.Current().Runs, 1)
		require.NoError(t, db.withSpace(t.Context(), func() error {
			if len(db.w.Current().Runs) == 0 {
				return nil
			}
			db.merger.Wake()
			synctest.Wait()
			return boltfile.ErrNoSpace
		}))
	})
}

func TestKillBeforeTheFlushOfASegmentWithoutBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "idem.db")
		var full atomic.Bool
		db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: Hooks{LogAfter: -1, Commit: func(next func() error) error {
			if full.Load() {
				return boltfile.ErrNoSpace
			}
			return next()
		}}})
		require.NoError(t, err)
		defer func() { require.NoError(t, db.Close()) }()
		putNew(t, db, "before")
		for _, flushFails := range []bool{false, true} {
			full.Store(flushFails)
			_, err := db.pipeline.rotate()
			require.NoError(t, err)
			synctest.Wait()
		}
		putNew(t, db, "after")

		reopened := openJournaled(t, asKilled(t, path), nil)
		for _, key := range []string{"before", "after"} {
			require.NoError(t, reopened.Get(t.Context(), []byte(key), func(value, _ []byte) error {
				require.NotNil(t, value, key)
				return nil
			}))
		}
	})
}

func spaceRound(t *testing.T, random *rand.Rand) {
	path := filepath.Join(t.TempDir(), "idem.db")
	var commits, failing atomic.Uint64 // failing has a bit for each commit, cyclically
	open := func() *DB {
		db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Visitor: random.IntN(4) == 0, Hooks: Hooks{
			LogAfter: -1,
			Tap:      func(db *bolt.DB, c *wal.Config) { db.NoSync, c.Sync = true, func(*os.File) error { return nil } },
			Commit: func(next func() error) error {
				if failing.Load()>>(commits.Add(1)%64)&1 == 1 {
					return boltfile.ErrNoSpace
				}
				return next()
			},
		}})
		require.NoError(t, err)
		return db
	}
	db, model, highest := open(), make(map[string][]byte), uint64(0)
	defer func() { require.NoError(t, db.Close()) }()
	live := func(value []byte) []byte {
		if value == nil || db.w.Expired(value, db.Clock().Now()) {
			return nil
		}
		return value
	}
	reopen := func(killed bool) {
		if killed {
			_ = db.w.Health.Poison(storage.ErrClosed)
		}
		require.NoError(t, db.Close())
		db = open()
	}
	compare := func(key string) {
		require.NoError(t, db.Get(t.Context(), []byte(key), func(value, _ []byte) error {
			if !bytes.Equal(live(model[key]), live(value)) {
				return fmt.Errorf("%s has version %d, want %d", key, item.Version(value), item.Version(model[key]))
			}
			return nil
		}))
	}
	allowFull := func(err error) {
		if err != nil {
			require.ErrorIs(t, err, storage.ErrFull)
		}
	}
	apply := func(key string, value []byte) {
		op := Op{Key: []byte(key), Value: value, If: Absent(), Expires: db.Clock().Now().Add(time.Duration(10+20*random.IntN(12)) * time.Minute)}
		if old := live(model[key]); old != nil {
			op.If = At(item.Version(old))
		}
		version, _, err := db.Apply(t.Context(), op)
		allowFull(err)
		if err == nil {
			require.Greater(t, version, highest)
			model[key], highest = bytes.Clone(op.Value), version
		}
	}
	const journaled, direct = 50, 20_000 // sizes of values that go to the journal and to the file
	for range 1500 {
		key := fmt.Sprint("k", random.IntN(60))
		compare(key)
		switch n := random.IntN(100); {
		case n < 3:
			reopen(n < 2)
		case n < 6:
			failing.Store([]uint64{0, random.Uint64(), random.Uint64() | random.Uint64()}[n-3])
		case n < 9:
			time.Sleep(20 * time.Minute)
		case n < 12:
			_, err := db.Expire(t.Context(), 64)
			allowFull(err)
		case n <= 30 && live(model[key]) != nil:
			apply(key, nil)
		default:
			apply(key, testValue([]int{journaled, 3000, 8000, direct}[n%4], 7))
		}
	}

	// A forced flush can end a segment without batches: one that only mirrors a direct write over an unflushed item.
	// The steps above would almost never arrange that, so these use one key, and let each flush run out of space at a random commit.
	for range 60 {
		key := fmt.Sprint("k", random.IntN(60))
		for _, size := range []int{journaled, direct} {
			failing.Store(0)
			apply(key, testValue(size, 7))
			synctest.Wait()
			fitting, next := random.IntN(3), int(commits.Load()+1)
			failing.Store(bits.RotateLeft64(^uint64(0)<<fitting, next))
			allowFull(db.Flush(t.Context()))
			compare(key)
		}
		apply(key, testValue(journaled, 7))
		failing.Store(0)
		reopen(true)
		compare(key)
	}
	for key := range model {
		compare(key)
	}
}
