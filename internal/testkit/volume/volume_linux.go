// Package volume mounts small file systems, which tests can fill or deprive of power.
package volume

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// AnyBytes is a size that every file system accepts. XFS requires the most.
const AnyBytes = 300 << 20

// Volume is a mounted file system.
type Volume struct {
	// Dir is the mount point.
	Dir string

	system, source, options string
}

// Mount creates dir, and mounts a new file system there until the test ends. It calls
// needs.Kernel if the machine forbids mounts or lacks the file system.
func Mount(t *testing.T, system, dir string, bytes int64) *Volume {
	t.Helper()
	require.NoError(t, os.Mkdir(dir, 0o700))
	v := &Volume{Dir: dir, system: system, source: "tmpfs", options: fmt.Sprint("mode=0700,size=", bytes)}
	if system != "tmpfs" {
		needs.Programs(t, "mkfs."+system)
		v.source, v.options = dir+".img", "loop"
		require.NoError(t, os.WriteFile(v.source, nil, 0o600))
		require.NoError(t, os.Truncate(v.source, bytes))
		require.NoError(t, run("mkfs."+system, "-q", v.source))
	}
	if err := v.mount(); err != nil {
		needs.Kernel(t, "this test needs permission to mount %s, and a kernel that has it: %v", system, err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return v
}

func (v *Volume) mount() error { return run("mount", "-t", v.system, "-o", v.options, v.source, v.Dir) }

func run(program string, args ...string) error {
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// Fill takes all free space, as another program would.
func (v *Volume) Fill(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(v.Dir, "filler"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	const step = 4 << 20
	for end := int64(0); unix.Fallocate(int(f.Fd()), 0, end, step) == nil; {
		end += step
	}
	for _, size := range []int{64 << 10, 1 << 10, 1 << 10} { // a sync can release some space
		var err error
		for block := make([]byte, size); err == nil; {
			_, err = f.Write(block)
		}
		require.ErrorIs(t, err, unix.ENOSPC)
		require.NoError(t, unix.Syncfs(int(f.Fd())))
	}
}

// Free returns the space that Fill has taken.
func (v *Volume) Free(t *testing.T) {
	t.Helper()
	require.NoError(t, os.Truncate(filepath.Join(v.Dir, "filler"), 0))
	require.NoError(t, run("sync", "-f", v.Dir))
}

// CutPower stops all writes to an ext4 volume, and flushes neither data nor the journal.
func (v *Volume) CutPower(t *testing.T) {
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	dir, err := os.Open(v.Dir)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush))
	require.NoError(t, dir.Close())
}

// Reboot mounts a copy of the image, because another test's mount namespace may keep the original
// in use.
func (v *Volume) Reboot(t *testing.T) {
	require.Eventually(t, func() bool { return unix.Unmount(v.Dir, 0) == nil }, time.Minute, 10*time.Millisecond)
	require.NoError(t, run("cp", v.source, v.source+".new"))
	require.NoError(t, os.Rename(v.source+".new", v.source))
	require.NoError(t, v.mount())
}
