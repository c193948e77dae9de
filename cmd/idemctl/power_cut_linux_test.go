package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// loopDisk is an ext4 image and its mount point.
type loopDisk struct{ image, dir string }

func newLoopDisk(t *testing.T, dir, size string) loopDisk {
	needs.Programs(t, "mkfs.ext4", "mount")
	d := loopDisk{dir + ".img", dir}
	require.NoError(t, os.Mkdir(dir, 0o700))
	out, err := exec.Command("mkfs.ext4", "-q", d.image, size).CombinedOutput()
	require.NoError(t, err, "%s", out)
	if err := d.mount(); err != nil {
		needs.Missing(t, "this test needs root and a loop device: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return d
}

func (d loopDisk) mount() error { return exec.Command("mount", "-o", "loop", d.image, d.dir).Run() }

// cut stops all writes to the image, and flushes neither data nor the journal.
func (d loopDisk) cut(t *testing.T) {
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	dir, err := os.Open(d.dir)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush))
	require.NoError(t, dir.Close())
}

// reboot mounts a copy of the image, because another test's mount namespace may keep the original in use.
func (d loopDisk) reboot(t *testing.T) {
	require.Eventually(t, func() bool { return unix.Unmount(d.dir, 0) == nil }, time.Minute, 10*time.Millisecond)
	require.NoError(t, exec.Command("cp", d.image, d.image+".new").Run())
	require.NoError(t, os.Rename(d.image+".new", d.image))
	require.NoError(t, d.mount())
}

// lostInCuts cuts the power during several batches, and returns the completed items whose files are not whole.
func lostInCuts(t *testing.T, flags ...string) (lost []string) {
	const cuts, jobs, width = 12, 4, 20_000
	s, random := newShop(t), rand.New(rand.NewPCG(1, 1))
	disk := newLoopDisk(t, filepath.Join(s.dir, "disk"), "128M")
	for cut := range cuts {
		scope := fmt.Sprint("cut", cut)
		script := fmt.Sprintf(`echo $1 >>log; printf %%%ds $1 >disk/%s-$1`, width, scope)
		_, args := s.eachOf(1000, script, append([]string{"--db", "disk/idem.db", "--scope", scope, "-j", fmt.Sprint(jobs)}, flags...)...)
		started := len(s.lines("log"))
		batch := s.start(args...)
		s.awaitItems(started + jobs + 1 + random.IntN(60))
		disk.cut(t)
		_ = batch.Process.Kill() // the cut may have ended it
		batch.end(t)
		disk.reboot(t)

		code, completed, errOut := s.run("ls", "--db", "disk/idem.db", "--scope", scope, "--state", "completed", "--limit", "0", "-o", "name")
		require.Zero(t, code, errOut)
		require.NotEmpty(t, completed)
		for key := range strings.FieldsSeq(completed) {
			id := strings.TrimPrefix(key, scope+"/")
			content, err := os.ReadFile(filepath.Join(disk.dir, scope+"-"+id))
			if err != nil || string(content) != fmt.Sprintf("%*s", width, id) {
				lost = append(lost, key)
			}
		}
	}
	return lost
}

func TestCompletedItemsKeepTheirFilesInAPowerCut(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	require.Empty(t, lostInCuts(t, "--sync", "disk"))
	require.NotEmpty(t, lostInCuts(t), "without --sync, the same cuts must lose files")
}
