package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/waitline"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// After a failed sync, Linux keeps the unwritten pages readable but clean, and reports nothing to a process that opens the file later.
func TestWriteAfterAnotherSharersFailedSyncSurvivesPowerLoss(t *testing.T) {
	path, c := sharedSetup(t)
	dirty, dropped := map[int64]int{}, map[int64]int{} // lengths by offset
	var failing func()
	hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) {
		c.WriteAt = func(f *os.File, b []byte, off int64) (int, error) {
			dirty[off] = len(b)
			return f.WriteAt(b, off)
		}
		c.Sync = func(*os.File) error {
			if meanwhile := failing; meanwhile != nil {
				failing, dirty, dropped = nil, dropped, dirty
				meanwhile()
				return syscall.EIO
			}
			for off := range dirty {
				delete(dropped, off)
			}
			clear(dirty)
			return nil
		}
	}
	first := openSharer(t, path, c)
	createIDs(t, first, "a")
	var image diskImage
	failing = func() {
		createIDs(t, openSharer(t, path, c), "c")
		image = readDisk(t, path)
		for off, n := range dropped {
			clear(image.log[off:][:n])
		}
	}
	_, err := first.Create(t.Context(), completed("b", ""))
	require.ErrorIs(t, err, syscall.EIO)

	image.write(t, path+".image")
	requireIDs(t, openSharer(t, path+".image", idem.BoltConfig{}), "a", "b", "c")
}

func TestSharerFlushesAJournalThatItCannotWrite(t *testing.T) {
	path, c := sharedSetup(t)
	createIDs(t, openSharer(t, path, c), "a")
	hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) {
		c.WriteAt = func(*os.File, []byte, int64) (int, error) { return 0, syscall.EIO }
	}
	s := openSharer(t, path, c)
	createIDs(t, s, "b")
	require.NoFileExists(t, path+wal.Suffix)
	requireIDs(t, s, "a", "b")
}

func TestSharerKeepsItsOpeningInTheQueue(t *testing.T) {
	path, c := sharedSetup(t)
	c.LockTimeout = time.Minute
	other := openSharer(t, path, c)
	openings := 0
	hook.Of(&c).Tap = func(*bolt.DB, *wal.Config) { openings++ }
	s := openSharer(t, path, c)
	createIDs(t, s, "a")
	requireSeenAfterWaiting := func(id string) {
		place, err := waitline.Join(path, false) // a waiter that never takes its turn
		require.NoError(t, err)
		defer place.Leave()
		_, err = s.Create(t.Context(), completed(id, ""))
		require.ErrorIs(t, err, idem.ErrConflict)
	}

	createIDs(t, other, "b")
	before := openings
	requireSeenAfterWaiting("b")
	require.Equal(t, before, openings)

	require.NoError(t, other.Use(t.Context(), func(file *idem.BoltStore) error { createIDs(t, file, "c"); return nil }))
	requireSeenAfterWaiting("c")
}

// asGroupMember runs fn with the file permissions of another user in the same group.
func asGroupMember(t *testing.T, fn func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	require.NoError(t, syscall.Setfsuid(65534))
	defer func() { require.NoError(t, syscall.Setfsuid(0)) }()
	fn()
}

func TestGroupMemberSharesAFile(t *testing.T) {
	needs.Root(t)
	for _, mode := range []os.FileMode{0o770, 0o770 | os.ModeSticky, 0o750} {
		t.Run(fmt.Sprint(mode), func(t *testing.T) {
			path, c := sharedSetup(t)
			owner := openSharer(t, path, c)
			require.NoError(t, os.Chmod(filepath.Dir(path), mode))
			require.NoError(t, os.Chmod(path, 0o660))
			syncs := 0
			hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) { c.Sync = func(*os.File) error { syncs++; return nil } }
			var member *idem.TransientStore
			asGroupMember(t, func() {
				member = openSharer(t, path, c)
				createIDs(t, member, "a", "b")
			})
			require.Zero(t, syncs, "a kill would leave a journal that the owner cannot open")

			createIDs(t, owner, "c")
			asGroupMember(t, func() { createIDs(t, member, "d") })
			require.NoError(t, owner.Close())
			require.FileExists(t, path+wal.Suffix)
			asGroupMember(t, func() {
				require.NoError(t, member.Close())
				createIDs(t, member, "e")
				createIDs(t, openSharer(t, path, c), "f")
			})
			createIDs(t, owner, "g")
			require.NoFileExists(t, path+wal.Suffix)
			requireIDs(t, owner, "a", "b", "c", "d", "e", "f", "g")
		})
	}
}
