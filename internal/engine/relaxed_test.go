package engine

import (
	"math"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// TestRelaxedConflictStays has the first of two relaxed operations on a key find no space. The second was told of a conflict: it must
// not be made after all.
func TestRelaxedConflictStays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		full := 2 // commits: that of both, and that of the first alone
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: Hooks{
			LogAfter: math.MaxInt,
			Commit: func(next func() error) error {
				if full--; full >= 0 {
					return boltfile.ErrNoSpace
				}
				return next()
			},
		}})
		require.NoError(t, err)
		apply := func() error {
			_, _, err := db.Apply(t.Context(), Op{
				Key: []byte("key"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent(), Relaxed: true,
			})
			return err
		}
		require.NoError(t, apply())
		require.ErrorIs(t, apply(), storage.ErrConflict)
		time.Sleep(2 * relaxedDelay)
		require.ErrorIs(t, get(t, db, "key"), errAbsent)
		require.NoError(t, db.Close())
	})
}

// TestOneByOne has a batch find no space, and each of its operations alone be tried again: what was in the way of one may not be made.
func TestOneByOne(t *testing.T) {
	t.Parallel()
	for _, relaxed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			commits := 0
			db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: Hooks{
				LogAfter: math.MaxInt,
				Commit: func(next func() error) error {
					switch commits++; commits {
					case 1:
						time.Sleep(time.Millisecond) // the others queue meanwhile
					case 2, 3: // all of them, and the first alone
						return boltfile.ErrNoSpace
					}
					return next()
				},
			}})
			require.NoError(t, err)
			var outcomes [4]error
			var callers sync.WaitGroup
			for i, key := range []string{"k", "a", "a", "b"} {
				callers.Go(func() {
					_, _, outcomes[i] = db.Apply(t.Context(), Op{
						Key: []byte(key), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent(), Relaxed: relaxed && i > 0,
					})
				})
				synctest.Wait()
			}
			callers.Wait()
			time.Sleep(2 * relaxedDelay)
			require.NoError(t, outcomes[0])
			require.NoError(t, outcomes[3])
			require.NoError(t, get(t, db, "b"))
			if relaxed {
				require.NoError(t, outcomes[1])
				require.ErrorIs(t, outcomes[2], storage.ErrConflict)
				require.ErrorIs(t, get(t, db, "a"), errAbsent)
			} else {
				require.ErrorIs(t, outcomes[1], storage.ErrFull)
				require.NoError(t, outcomes[2])
				require.NoError(t, get(t, db, "a"))
			}
			require.NoError(t, db.Close())
		})
	}
}

// TestTimerAfterClose has the timer of a relaxed operation fire when the store is closed already: the files may be another holder's.
func TestTimerAfterClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "idem.db")
		db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: Hooks{LogAfter: 1}})
		require.NoError(t, err)
		_, _, err = db.Apply(t.Context(), Op{
			Key: []byte("key"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent(), Relaxed: true,
		})
		require.NoError(t, err)
		require.NoError(t, db.Close())
		db.pipeline.timer.Reset(0)
		time.Sleep(relaxedDelay)
		synctest.Wait()
		require.NoFileExists(t, path+wal.Suffix)
	})
}
