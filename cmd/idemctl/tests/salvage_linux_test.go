package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// withoutLinks makes strace imitate a file system without hard links.
const withoutLinks = " --inject=linkat:error=EPERM"

// TestSalvageInPlaceKilledAtEachName kills the command just before it changes each lasting name.
func TestSalvageInPlaceKilledAtEachName(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "strace")
	t.Parallel()
	_, corrupt := shopAfterKill(t)
	destroyHeaders(t, corrupt)
	for name, c := range map[string]struct {
		call, suffix, more string
		replaced           bool
	}{
		"link the journal":       {call: "linkat", suffix: ".before-restore.journal"},
		"link the file":          {call: "linkat", suffix: ".before-restore"},
		"copy the journal":       {call: "renameat", suffix: ".before-restore.journal", more: withoutLinks},
		"copy the file":          {call: "renameat", suffix: ".before-restore", more: withoutLinks},
		"replace the file":       {call: "renameat"},
		"remove the old journal": {call: "unlinkat", suffix: wal.Suffix, replaced: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			killed, replaced := killSalvage(t, corrupt, "--inject="+c.call+":signal=KILL --trace-path=$STORE"+c.suffix+c.more)
			require.True(t, killed)
			require.Equal(t, c.replaced, replaced)
		})
	}
}

// TestSalvageInPlaceKilledAtAnyCall also reaches the temporary files. It kills the command before
// the first, second and every further use of a system call. strace counts them by thread, so a run
// can miss some.
func TestSalvageInPlaceKilledAtAnyCall(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "strace")
	t.Parallel()
	_, corrupt := shopAfterKill(t)
	destroyHeaders(t, corrupt)
	for _, c := range []struct{ call, more string }{{"fsync", ""}, {"linkat", ""}, {"unlinkat", ""}, {"fsync", withoutLinks}} {
		t.Run(c.call+c.more, func(t *testing.T) {
			t.Parallel()
			for n := 1; ; n++ {
				killed, _ := killSalvage(t, corrupt, fmt.Sprintf("--inject=%s:signal=KILL:when=%d%s", c.call, n, c.more))
				if !killed {
					require.Greater(t, n, 1)
					return
				}
			}
		})
	}
}

// killSalvage salvages a copy of a store under strace, and checks what that and a second call leave.
func killSalvage(t *testing.T, corrupt, inject string) (killed, replaced bool) {
	s := newShop(t)
	path := filepath.Join(s.dir, "idem.db")
	copyStore(t, corrupt, path)
	old := storeFiles(t, path)
	args := strings.Fields("-f -o /dev/null " + inject + " idemctl salvage --in-place")
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$STORE", path)
	}
	c := s.startProgram("strace", args...)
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
		require.Regexp(t, `^(\.before-restore(-2)?)?(\.journal)?$`, name, inject)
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
