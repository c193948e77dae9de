//go:build unix

package store_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// slowSharer is a sharer whose syncs of the journal take a second.
type slowSharer struct {
	*idem.TransientStore
	syncs   int
	failure error // of the next sync but one
}

func openSlowSharer(t *testing.T, c idem.BoltConfig) *slowSharer {
	s := &slowSharer{}
	hook.Of(&c).LogAfter = -1
	hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) {
		c.Sync = func(*os.File) (err error) {
			time.Sleep(time.Second)
			if s.syncs++; s.syncs == 2 {
				err, s.failure = s.failure, nil
			}
			return err
		}
	}
	s.TransientStore = openSharer(t, filepath.Join(hook.MemoryDir(t), "idem.db"), c)
	createIDs(t, s, "old")
	s.syncs = 0
	return s
}

// together lets the writes queue, in their order, behind that of the key "first".
func (s *slowSharer) together(t *testing.T, writes ...func() error) []error {
	errs := make([]error, len(writes))
	var writing sync.WaitGroup
	writing.Go(func() { createIDs(t, s, "first") })
	for i, write := range writes {
		synctest.Wait()
		writing.Go(func() { errs[i] = write() })
	}
	writing.Wait()
	return errs
}

func creating(ctx context.Context, s idem.Store, id string) func() error {
	return func() error {
		stored, err := s.Create(ctx, completed(id, id))
		if found, getErr := s.Get(context.WithoutCancel(ctx), faultKey(id)); getErr == nil && (err == nil || errors.Is(err, idem.ErrConflict)) && found.Version != stored.Version {
			return errors.New("the answer has another version than the record")
		}
		return err
	}
}

func TestWaitingWritesShareOneSyncAndNoFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := openSlowSharer(t, idem.BoltConfig{}), t.Context()
		old, err := s.Get(ctx, faultKey("old"))
		require.NoError(t, err)
		impatient, cancel := context.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		errs := s.together(t,
			creating(impatient, s, "gone"), creating(ctx, s, "a"), creating(ctx, s, "a"), creating(ctx, s, ""),
			func() error { return s.Delete(ctx, old.Key, old.Version) },
			func() error { return s.Delete(ctx, faultKey("absent"), 1) },
			func() error { _, err := s.Swap(ctx, 0, completed("swapped", "")); return err },
			creating(ctx, s, "b"))
		for i, want := range []error{context.DeadlineExceeded, nil, idem.ErrConflict, idem.ErrInvalidKey, nil, idem.ErrNotFound, idem.ErrConflict, nil} {
			require.ErrorIs(t, errs[i], want, i)
		}
		require.Equal(t, 2, s.syncs)
		requireIDs(t, s, "a", "b", "first")
	})
}

func TestGroupOfMiddlingRecordsUsesTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openSlowSharer(t, idem.BoltConfig{})
		var writes []func() error
		for i := range 10 {
			writes = append(writes, func() error {
				_, err := s.Create(t.Context(), completed(strconv.Itoa(i), faultValue(i, 10_000)))
				return err
			})
		}
		require.NoError(t, errors.Join(s.together(t, writes...)...))
		require.Equal(t, 2, s.syncs)
	})
}

func TestLimitRejectsOnlyTheWritesBeyondIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openSlowSharer(t, idem.BoltConfig{MaxRecords: 3})
		errs := s.together(t, creating(t.Context(), s, "a"), creating(t.Context(), s, "b"))
		require.NoError(t, errs[0])
		require.ErrorIs(t, errs[1], idem.ErrFull)
	})
}

func TestFailedSyncFailsItsWholeGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, failure := openSlowSharer(t, idem.BoltConfig{}), errors.New("sync failed")
		s.failure = failure
		for _, err := range s.together(t, creating(t.Context(), s, "a"), creating(t.Context(), s, "b")) {
			require.ErrorIs(t, err, failure)
		}
	})
}

func TestWritesWaitForTheFileByThemselves(t *testing.T) {
	path, c := sharedSetup(t)
	c.LockTimeout = time.Minute
	s := openSharer(t, path, c)
	holder := openFault(t, path, idem.BoltConfig{})
	var writing sync.WaitGroup
	patient := make([]error, 4)
	impatient := make(chan error)
	for i := range patient {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		writing.Go(func() { _, err := s.Create(ctx, completed("gone", "")); impatient <- err })
		writing.Go(func() { _, patient[i] = s.Create(t.Context(), completed(strconv.Itoa(i), "")) })
	}
	for range patient {
		require.ErrorIs(t, <-impatient, context.DeadlineExceeded)
	}
	require.NoError(t, holder.Close())
	writing.Wait()
	require.NoError(t, errors.Join(patient...))
	requireIDs(t, s, "0", "1", "2", "3")
}

func TestOnlyALongBatchBeginsAJournal(t *testing.T) {
	for items, wanted := range map[int]bool{3: false, 8: true} {
		synctest.Test(t, func(t *testing.T) {
			path, found := filepath.Join(hook.MemoryDir(t), "idem.db"), false
			g, err := idem.OpenShared(path)
			require.NoError(t, err)
			_, err = batch.Run(t.Context(), g, "item", numbersBelow(items), strconv.Itoa, func(ctx context.Context, n int) (int, error) {
				found = found || wal.IsShared(path+wal.Suffix)
				return pace(ctx, n)
			})
			require.NoError(t, errors.Join(err, g.Close()))
			require.Equal(t, wanted, found, items)
		})
	}
}

func numbersBelow(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}
