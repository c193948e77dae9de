package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/txn"
)

// TestExpireBehindRemovals has more removals be due than Expire is to remove. They count for nothing, so it must go on to what has run
// out after them: who asks until there is nothing left would stop too early.
func TestExpireBehindRemovals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: inRun.hooks()})
		require.NoError(t, err)
		inRun.fill(t, db, 15, time.Now().Add(24*format.BuriedFor))
		_, err = db.Update(t.Context(), func(tx *txn.Tx) error {
			for i := range 15 {
				if err := tx.Remove(fmt.Appendf(nil, "k%05d", i)); err != nil {
					return err
				}
			}
			for i := range 15 {
				if err := tx.Set(fmt.Appendf(nil, "later%d", i), testValue(30, 7), time.Now().Add(2*format.BuriedFor)); err != nil {
					return err
				}
			}
			return nil
		})
		require.NoError(t, err)
		time.Sleep(3 * format.BuriedFor)
		removed, err := db.Expire(t.Context(), 10)
		require.NoError(t, err)
		require.Equal(t, 10, removed, "and no more")
		require.NoError(t, db.Close())
	})
}

// TestExpireWhileFlushing: what a flush is removing is not removed, and counted, twice.
func TestExpireWhileFlushing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var gate chan struct{}
		hooks := inLog.hooks()
		hooks.Commit = func(commit func() error) error {
			if gate != nil {
				<-gate
			}
			return commit()
		}
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: hooks})
		require.NoError(t, err)
		items := 0
		add := func() {
			items++
			_, _, err := db.Apply(t.Context(), Op{Key: fmt.Appendf(nil, "k%d", items), Value: testValue(200, 7), Expires: time.Now().Add(-time.Second), If: Absent()})
			require.NoError(t, err)
		}
		add() // now there is a log
		gate = make(chan struct{})
		for db.w.Current().Frozen == nil {
			add()
		}
		add()
		first, err := db.Expire(t.Context(), items)
		require.NoError(t, err)
		require.Equal(t, 2, first)
		close(gate)
		synctest.Wait()
		second, err := db.Expire(t.Context(), 2*items)
		require.NoError(t, err)
		require.Equal(t, items, first+second)
		require.NoError(t, db.Close())
	})
}

// TestRoomAfterExpire has a full store whose items run out. What they take counts for a while after that, but not when they are removed
// one by one.
func TestRoomAfterExpire(t *testing.T) {
	t.Parallel()
	for name, w := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, MaxItems: 10, Hooks: w.hooks()})
				require.NoError(t, err)
				w.fill(t, db, 10, time.Now().Add(10*time.Second+time.Millisecond))
				apply := func() error {
					_, _, err := db.Apply(t.Context(), Op{Key: []byte("next"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
					return err
				}
				require.ErrorIs(t, apply(), storage.ErrFull)
				time.Sleep(10*time.Second + 2*time.Millisecond)
				require.ErrorIs(t, apply(), storage.ErrFull)
				removed, err := db.Expire(t.Context(), 100)
				require.NoError(t, err)
				require.Equal(t, 10, removed)
				require.Empty(t, db.w.Current().Runs)
				if w == inRun {
					time.Sleep(time.Second)
				}
				require.NoError(t, apply())
				require.NoError(t, db.Close())
			})
		})
	}
}

// TestExpireReadOnly: a reader removes nothing, and is told so where there is something to remove one by one.
func TestExpireReadOnly(t *testing.T) {
	t.Parallel()
	for name, w := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "idem.db")
				db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: w.hooks()})
				require.NoError(t, err)
				w.fill(t, db, 100, time.Now().Add(time.Minute))
				time.Sleep(2 * time.Minute)
				if w == inLog {
					db.w.Health.Poison(storage.ErrClosed) // as if it was killed
				}
				_ = db.Close()
				db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16, ReadOnly: true})
				require.NoError(t, err)
				removed, err := db.Expire(t.Context(), 1000)
				require.Zero(t, removed)
				if w == inRun {
					require.NoError(t, err)
				} else {
					require.ErrorIs(t, err, storage.ErrReadOnly)
				}
				require.NoError(t, db.Close())
			})
		})
	}
}

// TestExpireBesideOthers has the log hold a removal, an item that went to the file directly, one that counts on, and behind them one that
// has run out.
func TestExpireBesideOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Hooks: inLog.hooks()})
		require.NoError(t, err)
		inLog.fill(t, db, 4, time.Now().Add(time.Minute))
		for _, op := range []Op{
			{Key: []byte("k00000"), If: At(1)},
			{Key: []byte("k00001"), If: At(2), Value: testValue(format.DirectBytes, 7), Expires: time.Now().Add(time.Hour)},
			{Key: []byte("k00002"), If: At(3), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour)},
		} {
			_, _, err := db.Apply(t.Context(), op)
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Minute)
		removed, err := db.Expire(t.Context(), 100)
		require.NoError(t, err)
		require.Equal(t, 1, removed)
		require.NoError(t, get(t, db, "k00001"))
		require.NoError(t, get(t, db, "k00002"))
		require.NoError(t, db.Close())
	})
}

// TestExpireOfRenewedItem has a key get a new item while Expire is about to remove the old one, which is in the file.
func TestExpireOfRenewedItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var renew func()
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: Hooks{
			LogAfter: -1,
			Commit: func(next func() error) error {
				if renew != nil {
					renew()
				}
				return next()
			},
		}})
		require.NoError(t, err)
		apply := func(key string, size int, expires time.Duration) {
			_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(size, 7), Expires: time.Now().Add(expires), If: Absent()})
			require.NoError(t, err)
		}
		apply("small", 30, time.Hour)
		apply("a", format.DirectBytes, time.Minute)
		apply("b", format.DirectBytes, time.Minute)
		time.Sleep(2 * time.Minute)
		renew = func() { renew = nil; apply("a", 30, time.Hour) }
		removed, err := db.Expire(t.Context(), 100)
		require.NoError(t, err)
		require.Equal(t, 1, removed)
		require.NoError(t, get(t, db, "a"))
		require.ErrorIs(t, get(t, db, "b"), errAbsent)
		require.NoError(t, db.Close())
	})
}

// TestExpireOldestFirst: whoever removes a few at a time begins with what ran out first, wherever it is.
func TestExpireOldestFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Hooks: inLog.hooks()})
		require.NoError(t, err)
		keys := []string{"d", "b", "c", "a"}
		for i, key := range keys {
			size := 30
			if i%2 == 1 {
				size = format.DirectBytes // to the tree
			}
			expires := time.Now().Add(time.Duration(i+1) * time.Minute)
			_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(size, 7), Expires: expires, If: Absent()})
			require.NoError(t, err)
		}
		time.Sleep(time.Hour)
		for i, key := range keys {
			removed, err := db.Expire(t.Context(), 1)
			require.NoError(t, err)
			require.Equal(t, 1, removed)
			require.ErrorIs(t, get(t, db, key), errAbsent)
			for _, later := range keys[i+1:] {
				require.NoError(t, get(t, db, later))
			}
		}
		require.NoError(t, db.Close())
	})
}
