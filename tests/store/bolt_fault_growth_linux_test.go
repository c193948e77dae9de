package store_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestSteadyLoadAfterPurge: in a file from which 95 of 100 records were removed,
// a commit must write no more than in a small file. A list of the thousand free
// pages, which bbolt keeps by default, would add a seventh here, and grow.
func TestSteadyLoadAfterPurge(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const kept, commits = 150, 100
	perCommit := func(records int) int64 {
		var written int64
		s := openFault(t, faultPath(t), hook.With(idem.BoltConfig{}, engine.Hooks{
			LogAfter: 1 << 30, // commits of the file are measured
			Tap: func(db *bolt.DB, _ *wal.Config) {
				db.NoSync = true // for speed
				hookWrites(t, db, func(next pwrite, b []byte, off int64) (int, error) {
					written += int64(len(b))
					return next(b, off)
				})
			},
		}))
		for i := range records {
			_, err := s.Create(t.Context(), completed(fmt.Sprintf("%08x", crashHash(fmt.Sprint(i))), faultValue(i, 500)))
			require.NoError(t, err)
		}
		for i := kept; i < records; i++ {
			rec, err := s.Get(t.Context(), faultKey(fmt.Sprintf("%08x", crashHash(fmt.Sprint(i)))))
			require.NoError(t, err)
			require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
		}
		written = 0
		for i := range commits {
			_, err := s.Create(t.Context(), completed(fmt.Sprintf("new-%d", i), faultValue(i, 500)))
			require.NoError(t, err)
		}
		require.NoError(t, s.Close())
		return written / commits
	}
	fresh, purged := perCommit(kept), perCommit(20*kept)
	t.Logf("%d bytes in a small file, %d in a purged one", fresh, purged)
	require.Positive(t, fresh)
	require.Less(t, purged, fresh+fresh/10)
}

// TestSlowReaderWhileGrowing holds a read transaction of bbolt while the file
// grows to several times its size: neither writers nor other readers may wait
// for it.
func TestSlowReaderWhileGrowing(t *testing.T) {
	t.Parallel()
	s := openFault(t, faultFile(t, 1, 10), idem.BoltConfig{})
	slow, err := databaseOf(s).Begin(false)
	require.NoError(t, err)
	grown := make(chan error, 1)
	go func() {
		for i := range 100 {
			_, err := s.Create(t.Context(), completed(fmt.Sprintf("new-%d", i), faultValue(i, directBytes)))
			if err == nil {
				_, err = s.Get(t.Context(), faultKey("k0"))
			}
			if err != nil {
				grown <- err
				return
			}
		}
		grown <- nil
	}()
	select {
	case err = <-grown:
	case <-time.After(time.Minute):
		t.Error("a slow reader stands in the way of everybody")
	}
	require.NoError(t, err)
	require.NoError(t, slow.Rollback())
	require.NoError(t, s.Close())
}

// TestFailedGrowthIsNotAFullStore makes ftruncate fail for another reason than space.
func TestFailedGrowthIsNotAFullStore(t *testing.T) {
	t.Parallel()
	path := faultPath(t)
	s := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
	readOnly, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, unix.Dup3(int(readOnly.Fd()), handleOf(t, databaseOf(s)), unix.O_CLOEXEC))
	require.NoError(t, readOnly.Close())
	_, err = s.Create(t.Context(), completed("large", faultValue(0, 1<<20)))
	require.ErrorContains(t, err, "file resize error")
	require.ErrorIs(t, err, idem.ErrPoisoned)
	require.NotErrorIs(t, err, idem.ErrFull)
}
