package main

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestSalvageInPlaceKilled kills the command before the first, second and every further use of
// each system call that changes the directory or syncs it, until a run has no such use left.
// strace counts by thread, so the last kill is selected by its path.
func TestSalvageInPlaceKilled(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "strace")
	t.Parallel()
	_, corrupt := shopAfterKill(t)
	destroyHeaders(t, corrupt)
	const renames, noLinks = "?renameat,renameat2", "--inject=linkat:error=EPERM"
	for name, c := range map[string]struct{ calls, option string }{
		"sync": {"fsync", "-q"}, "link": {"linkat", "-q"}, "rename": {renames, "-q"}, "unlink": {"unlinkat", "-q"},
		"sync without links": {"fsync", noLinks}, "rename without links": {renames, noLinks},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for n := 1; ; n++ {
				killed, _ := killSalvage(t, corrupt, fmt.Sprintf("--inject=%s:signal=KILL:when=%d", c.calls, n), c.option)
				if !killed {
					require.Greater(t, n, 1)
					return
				}
			}
		})
	}
	t.Run("before the old journal is removed", func(t *testing.T) {
		t.Parallel()
		killed, replaced := killSalvage(t, corrupt, "--inject=unlinkat:signal=KILL", "--trace-path=idem.db"+wal.Suffix)
		require.True(t, killed)
		require.True(t, replaced)
	})
}

// killSalvage salvages a copy of a store under strace, and checks what that and a second call leave.
func killSalvage(t *testing.T, corrupt, inject, option string) (killed, replaced bool) {
	s := newShop(t)
	path := filepath.Join(s.dir, "idem.db")
	copyStore(t, corrupt, path)
	old := storeFiles(t, path)
	c := s.startProgram("strace", "-f", "-o", os.DevNull, inject, option, "idemctl", "salvage", "--in-place")
	code, _ := c.end(t)
	require.Contains(t, []int{0, -1}, code, "%s: %s", inject, c.err)
	killed = code != 0

	left := storeFiles(t, path)
	replaced = left[""] != old[""]
	if replaced {
		probe := filepath.Join(t.TempDir(), "idem.db")
		copyStore(t, path, probe)
		requireNoChargeRuns(t, probe)
	} else {
		require.Equal(t, old[wal.Suffix], left[wal.Suffix], inject)
	}

	code, _, errOut := s.run("salvage", "--in-place")
	require.Zero(t, code, "%s: %s", inject, errOut)
	left, aside := storeFiles(t, path), ".before-restore"
	for name := range left {
		require.Regexp(t, `^(\.before-restore(-2)?)?(-wal)?$`, name, inject)
	}
	if _, found := left[aside+"-2"]; found {
		aside += "-2"
	}
	require.Equal(t, old, storeFiles(t, path+aside), inject)
	requireNoChargeRuns(t, path)
	return killed, replaced
}

// A killed call's copies go even if the store no longer needs a salvage.
func TestSalvageInPlaceAfterOtherRepair(t *testing.T) {
	t.Parallel()
	s, path := shopAfterKill(t)
	before := storeFiles(t, path)
	for _, name := range []string{path, path + wal.Suffix} {
		require.NoError(t, os.WriteFile(name+".idem-new-0123456789abcdef", []byte("results"), 0o600))
	}
	code, _, errOut := s.run("salvage", "--in-place")
	require.Zero(t, code, errOut)
	require.Equal(t, before, storeFiles(t, path))
}

// The disk fills up at each point of the call, until there is enough room.
func TestSalvageInPlaceOnFullDisk(t *testing.T) {
	needs.Time(t)
	needs.Mounts(t)
	t.Parallel()
	corrupt := usedFile(t)
	for freeKiB := 0; ; freeKiB += 512 {
		s := newShop(t)
		path := filepath.Join(s.dir, "idem.db")
		require.NoError(t, os.WriteFile(path, corrupt, 0o600))
		destroyHeaders(t, path)
		before := storeFiles(t, path)
		code, errOut := s.runOnFullDisk(freeKiB, "salvage --in-place")
		if code == 0 {
			require.Positive(t, freeKiB)
			require.Equal(t, before, storeFiles(t, path+".before-restore"))
			return
		}
		require.Equal(t, 1, code, errOut)
		require.Contains(t, errOut, "Try: free space for two copies")
		require.Equal(t, before, storeFiles(t, path))
	}
}

func TestSalvageInPlaceKeepsTheOwner(t *testing.T) {
	needs.Root(t)
	t.Parallel()
	s, path := shopAfterKill(t)
	destroyHeaders(t, path)
	const user, group = 12345, 23456
	require.NoError(t, os.Chown(path, user, group))
	require.NoError(t, os.Chmod(path, 0o660))
	code, _, errOut := s.run("salvage", "--in-place")
	require.Zero(t, code, errOut)
	var stat syscall.Stat_t
	require.NoError(t, syscall.Stat(path, &stat))
	require.Equal(t, []uint32{user, group, 0o660}, []uint32{stat.Uid, stat.Gid, stat.Mode & 0o777})
}
