package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

const (
	coldSmallValues = 4000
	coldLargeValues = 8
	coldLargeBytes  = 1 << 20
)

func coldKey(scope string, i int, part string) idem.Key {
	return idem.Key{Scope: scope, ID: fmt.Sprintf("%05d-%s", i, part)}
}

// writeSmallValues leaves a store with two runs and a bucket.
func writeSmallValues(t *testing.T, path string) {
	s, err := idem.OpenBoltStore(t.Context(), path, hook.With(idem.BoltConfig{}, engine.Hooks{LogAfter: -1}))
	require.NoError(t, err)
	value, expires := make([]byte, 700), time.Now().Add(time.Hour)
	for half := range 2 {
		var callers sync.WaitGroup
		for i := half; i < coldSmallValues; i += 2 {
			callers.Go(func() {
				_, err := s.Create(t.Context(), idem.Record{Key: coldKey("s", i, ""), State: idem.Completed, Value: value, ExpiresAt: expires})
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		require.NoError(t, hook.WaitForMerge(s))
	}
	require.Len(t, hook.Runs(s), 2)
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) (err error) {
		for range coldSmallValues {
			err = errors.Join(err, tx.Bucket("events").Append(value))
		}
		return err
	}))
	require.NoError(t, s.Close())
}

// writeLargeValues leaves large records in the tree, and large values of a bucket between small ones.
func writeLargeValues(t *testing.T, path string) {
	s, err := idem.OpenBoltStore(t.Context(), path, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	value := make([]byte, coldLargeBytes)
	for i := range coldLargeValues {
		_, err := s.Create(t.Context(), idem.Record{Key: coldKey("s", i, "photo"), State: idem.Completed, Value: value, ExpiresAt: time.Now().Add(time.Hour)})
		require.NoError(t, err)
		require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
			b := tx.Bucket("b")
			return errors.Join(b.Put([]byte(coldKey("", i, "label").ID), []byte("x")), b.Put([]byte(coldKey("", i, "photo").ID), value))
		}))
	}
	require.NoError(t, s.Close())
}

// readCold evicts a store from the page cache, and returns what a use of it reads from the disk.
func readCold(t *testing.T, path string, c idem.BoltConfig, use func(*idem.BoltStore) error) (waits, bytes int64) {
	f, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()))
	var before, after unix.Rusage
	require.NoError(t, unix.Getrusage(unix.RUSAGE_SELF, &before))
	s, err := idem.OpenBoltStore(t.Context(), path, c)
	require.NoError(t, err)
	require.NoError(t, errors.Join(use(s), s.Close()))
	require.NoError(t, unix.Getrusage(unix.RUSAGE_SELF, &after))
	if after.Inblock == before.Inblock {
		needs.Kernel(t, "TMPDIR is not on a disk whose reads are counted")
	}
	return int64(after.Majflt - before.Majflt), 512 * int64(after.Inblock-before.Inblock)
}

// The test is not parallel, because it counts the reads of the whole process.
func TestColdStore(t *testing.T) {
	small, large := filepath.Join(t.TempDir(), "small.db"), filepath.Join(t.TempDir(), "large.db")
	merging := filepath.Join(t.TempDir(), "merging.db") // a merge changes its file, and the cases run in any order
	writeSmallValues(t, small)
	writeSmallValues(t, merging)
	writeLargeValues(t, large)
	scan := func(s *idem.BoltStore) (failed error) {
		for _, err := range s.Scan(t.Context(), idem.Query{}) {
			failed = errors.Join(failed, err)
		}
		return failed
	}
	records := func(part string, want error) func(*idem.BoltStore) error {
		return func(s *idem.BoltStore) error {
			for i := range coldLargeValues {
				_, err := s.Get(t.Context(), coldKey("s", i, part))
				require.ErrorIs(t, err, want)
			}
			return nil
		}
	}
	values := func(part string) func(*idem.BoltStore) error {
		return func(s *idem.BoltStore) error {
			return s.View(t.Context(), func(tx *idem.Tx) error {
				for i := range coldLargeValues {
					_, err := tx.Bucket("b").Get([]byte(coldKey("", i, part).ID))
					require.NoError(t, err)
				}
				return nil
			})
		}
	}
	bucket := func(name string) func(*idem.BoltStore) error {
		return func(s *idem.BoltStore) error {
			return s.View(t.Context(), func(tx *idem.Tx) (failed error) {
				for _, err := range tx.Bucket(name).Range(nil, nil) {
					failed = errors.Join(failed, err)
				}
				return failed
			})
		}
	}

	for name, c := range map[string]struct {
		path string
		use  func(*idem.BoltStore) error
	}{
		"a scan":                  {small, scan},
		"a range":                 {small, bucket("events")},
		"a merge":                 {merging, func(s *idem.BoltStore) error { _, err := hook.MergeOneStep(s, 0); return err }},
		"a scan of large results": {large, scan},
		"a range of large values": {large, bucket("b")},
		"large results":           {large, records("photo", nil)},
		"large values":            {large, values("photo")},
	} {
		t.Run("reads ahead for "+name, func(t *testing.T) {
			waits, bytes := readCold(t, c.path, idem.Internal.Visitor(idem.BoltConfig{}), c.use)
			require.Greater(t, bytes, int64(1<<20))
			require.Less(t, 4*waits, bytes/int64(os.Getpagesize()))
		})
	}
	for name, c := range map[string]struct {
		config idem.BoltConfig
		use    func(*idem.BoltStore) error
	}{
		"a start":      {idem.BoltConfig{}, func(*idem.BoltStore) error { return nil }},
		"misses":       {idem.Internal.Visitor(idem.BoltConfig{}), records("new", idem.ErrNotFound)},
		"small values": {idem.Internal.Visitor(idem.BoltConfig{}), values("label")},
	} {
		t.Run("reads no large value for "+name, func(t *testing.T) {
			_, bytes := readCold(t, large, c.config, c.use)
			require.Less(t, bytes, int64(coldLargeValues*coldLargeBytes/2))
		})
	}
}
