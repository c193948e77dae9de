package store_test

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// createRange stores the keys from first to just before end.
func createRange(t *testing.T, s idem.Store, first, end int) {
	t.Helper()
	for i := first; i < end; i++ {
		_, err := s.Create(t.Context(), completed(strconv.Itoa(i), "v"))
		require.NoError(t, err)
	}
}

// requireRange opens the store and finds the keys before end.
func requireRange(t *testing.T, path string, end int) {
	t.Helper()
	s := openFault(t, path, idem.BoltConfig{})
	for i := range end {
		_, err := s.Get(t.Context(), faultKey(strconv.Itoa(i)))
		require.NoError(t, err, i)
	}
	require.NoError(t, s.Close())
}

// copyAside copies a file now, and returns a function that renames the copy to its path.
func copyAside(t *testing.T, path string) (putBack func()) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path+".copy", content, 0o600))
	return func() { require.NoError(t, os.Rename(path+".copy", path)) }
}

func TestKillDuringRescue(t *testing.T) {
	t.Parallel()
	const variable, keys = "IDEM_TEST_RESCUE", 300
	if step, path, isChild := strings.Cut(os.Getenv(variable), " "); isChild {
		var left atomic.Int64
		killIfDue := func() {
			if left.Add(-1) == 0 {
				require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGKILL))
			}
		}
		var c idem.BoltConfig
		hook.Of(&c).Commit = func(commit func() error) error {
			killIfDue()
			defer killIfDue()
			return commit()
		}
		s := openFault(t, path, c)
		createRange(t, s, 0, keys)
		require.NoError(t, os.Remove(path+wal.Suffix))
		n, err := strconv.ParseInt(step, 10, 64)
		require.NoError(t, err)
		left.Store(n)
		_, err = s.Create(t.Context(), completed("next", "v"))
		require.ErrorContains(t, err, "its records were saved")
		return
	}
	rejected := 0
	for step := 1; ; step++ {
		path := hook.MemoryDir(t) + "/idem.db"
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestKillDuringRescue$")
		child.Env = append(os.Environ(), variable+"="+strconv.Itoa(step)+" "+path)
		out, killed := child.CombinedOutput()
		if killed == nil {
			requireRange(t, path, keys)
			break
		}
		require.EqualError(t, killed, "signal: killed", string(out))
		s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
		if errors.Is(err, idem.ErrJournal) {
			rejected++
			continue
		}
		require.NoError(t, err)
		require.NoError(t, s.Close())
		requireRange(t, path, keys)
	}
	require.Greater(t, rejected, 4, "the rescue has several commits")
}

// TestFailedRescueAsksForTheJournal lets the disk recover, because a later commit could then declare an incomplete file complete.
func TestFailedRescueAsksForTheJournal(t *testing.T) {
	t.Parallel()
	const keys = 300
	for name, tt := range map[string]struct {
		cause           error
		after, failures int64
	}{
		"I/O error at once": {syscall.EIO, 0, 1},
		"I/O error later":   {syscall.EIO, 2, 1},
		"no space at once":  {boltfile.ErrNoSpace, 0, 2}, // the flush tries the tree, and then a run
		"no space later":    {boltfile.ErrNoSpace, 1, 2},
		"no space for good": {boltfile.ErrNoSpace, 0, math.MaxInt64},
	} {
		for _, trigger := range []string{"Close", "write"} {
			t.Run(name+"/"+trigger, func(t *testing.T) {
				var left atomic.Int64
				left.Store(math.MaxInt64)
				var c idem.BoltConfig
				hook.Of(&c).Commit = func(commit func() error) error {
					excess := -left.Add(-1)
					if 0 < excess && excess <= tt.failures {
						return tt.cause
					}
					return commit()
				}
				path := hook.MemoryDir(t) + "/idem.db"
				s := openFault(t, path, c)
				createRange(t, s, 0, keys)
				putBack := copyAside(t, path+wal.Suffix)
				require.NoError(t, os.Remove(path+wal.Suffix))
				left.Store(tt.after)
				var err error
				if trigger == "write" {
					_, err = s.Create(t.Context(), completed("next", "v"))
				}
				require.ErrorContains(t, errors.Join(err, s.Close()), "put it back")

				_, err = idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
				require.ErrorIs(t, err, idem.ErrJournal)
				putBack()
				requireRange(t, path, keys)
			})
		}
	}
}

func TestRescueOnAFullDisk(t *testing.T) {
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	for _, trigger := range []string{"Close", "write"} {
		onSmallDisk(t, trigger, 32, 10_000, func(t *testing.T, d *smallDisk) {
			const keys = 300
			d.hold()
			require.Equal(t, keys, d.add(keys, time.Hour))
			require.NoError(t, os.Remove(d.path+wal.Suffix))
			d.occupy()
			if trigger == "write" {
				_, err := d.held.Create(t.Context(), completed("next", "v"))
				require.ErrorContains(t, err, "its records were saved")
			}
			d.close()
			d.hold()
			d.requireReplays()
		})
	}
}

func TestCloseKeepsTheJournalOfACopy(t *testing.T) {
	t.Parallel()
	for name, suffixes := range map[string][]string{"file": {""}, "journal": {wal.Suffix}, "both": {"", wal.Suffix}} {
		t.Run(name, func(t *testing.T) {
			path := faultPath(t)
			s := openFault(t, path, hook.WithJournal(idem.BoltConfig{}))
			createRange(t, s, 0, 10)
			for _, suffix := range suffixes {
				copyAside(t, path+suffix)()
			}
			require.NoError(t, s.Close())
			require.FileExists(t, path+wal.Suffix)
			requireRange(t, path, 10)
		})
	}
}

func TestSharersAndACopiedJournal(t *testing.T) {
	t.Parallel()
	share := func(t *testing.T, path string, first, end int) *idem.TransientStore {
		s, err := idem.OpenTransient(t.Context(), path, hook.WithJournal(idem.BoltConfig{KeepOpen: true}))
		require.NoError(t, err)
		createRange(t, s, first, end)
		return s
	}
	t.Run("a reader of the original follows the copy", func(t *testing.T) {
		path := faultPath(t)
		first := share(t, path, 0, 10)
		copyAside(t, path+wal.Suffix)()
		second := share(t, path, 10, 20)
		_, err := first.Get(t.Context(), faultKey("19"))
		require.NoError(t, errors.Join(err, first.Close(), second.Close()))
		requireRange(t, path, 20)
	})
	t.Run("the copy was joined without a commit", func(t *testing.T) { // as earlier releases do
		path := faultPath(t)
		first := share(t, path, 0, 10)
		copyAside(t, path+wal.Suffix)()
		writer, err := os.Open(path + wal.Suffix)
		require.NoError(t, err)
		require.NoError(t, syscall.Flock(int(writer.Fd()), syscall.LOCK_SH))
		second := share(t, path, 10, 20)
		require.NoError(t, errors.Join(writer.Close(), first.Close(), second.Close()))
		requireRange(t, path, 20)
	})
	t.Run("Close prefers the original to an outdated copy", func(t *testing.T) {
		path := faultPath(t)
		s := share(t, path, 0, 10)
		putBack := copyAside(t, path+wal.Suffix)
		createRange(t, s, 10, 20)
		putBack()
		require.NoError(t, s.Close())
		requireRange(t, path, 20)
	})
}

func TestStoreVanishesDuringTheWaitForItsLock(t *testing.T) {
	t.Parallel()
	calls := map[string]func(context.Context, *idem.TransientStore) error{
		"Create": func(ctx context.Context, s *idem.TransientStore) error {
			_, err := s.Create(ctx, completed("k", "v"))
			return err
		},
		"Expire": func(ctx context.Context, s *idem.TransientStore) error {
			_, err := s.Expire(ctx, 1)
			return err
		},
		"Use": func(ctx context.Context, s *idem.TransientStore) error {
			return s.Use(ctx, func(*idem.BoltStore) error { return nil })
		},
		"Close": func(_ context.Context, s *idem.TransientStore) error {
			s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: faultKey("k")})
			return s.Close()
		},
	}
	for name, call := range calls {
		for _, keepOpen := range []bool{false, true} {
			t.Run(name+"/KeepOpen="+strconv.FormatBool(keepOpen), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					path := faultPath(t)
					s, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{KeepOpen: keepOpen})
					require.NoError(t, err)
					holder := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
					failed := make(chan error)
					go func() { failed <- call(t.Context(), s) }()
					synctest.Wait()
					require.NoError(t, os.Remove(path))
					require.NoError(t, holder.Close())
					err = <-failed
					require.ErrorIs(t, err, fs.ErrNotExist)
					require.ErrorContains(t, err, "put it back")
					require.NoFileExists(t, path)
				})
			})
		}
	}
}
