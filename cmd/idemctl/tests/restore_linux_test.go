package tests

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// shopWithBackup has a store and its snapshot, backup.db.
func shopWithBackup(t *testing.T) *shop {
	t.Helper()
	s := newShop(t)
	for _, args := range [][]string{{"run", "--key", "old", "--", "true"}, {"snapshot", "backup.db"}} {
		code, _, errOut := s.run(args...)
		require.Zero(t, code, errOut)
	}
	return s
}

func TestRestoreUnderRunningJob(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"run", "each"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			s := shopWithBackup(t)
			_, args := s.eachOf(1, gatedItem)
			if command == "run" {
				args = []string{"run", "--key", "k", "--", "sh", "-c", gatedItem, "sh", "1"}
			}
			job := s.start(args...)
			s.awaitItems(1)
			for _, flag := range []string{"--dry-run", "--dry-run=false"} {
				code, _, errOut := s.run("restore", "backup.db", flag)
				require.Equal(t, 6, code, errOut)
				require.Contains(t, errOut, "is running")
			}
			require.NoFileExists(t, filepath.Join(s.dir, "idem.db.before-restore"))

			require.NoError(t, job.Process.Kill())
			job.end(t)
			code, _, errOut := s.run("restore", "backup.db")
			require.Zero(t, code, errOut)
		})
	}
}

// Commands that replace a file say why they cannot, and leave nothing in the container.
func TestReplaceMountedFile(t *testing.T) {
	needs.Mounts(t)
	flags := "-m"
	if os.Geteuid() != 0 {
		flags = "-rm"
	}
	t.Parallel()
	s := shopWithBackup(t)
	dir := filepath.Join(s.dir, "container")
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
	for _, script := range []string{
		"mount --bind idem.db container/file && idemctl restore backup.db --db container/file",
		"cp idem.db bad.db && dd if=/dev/zero of=bad.db bs=$(getconf PAGESIZE) count=2 conv=notrunc && " +
			"mount --bind bad.db container/file && idemctl salvage --in-place --db container/file",
		"mount --bind backup.db container/file && idemctl snapshot container/file",
	} {
		c := s.startProgram("unshare", flags, "sh", "-c", script)
		code, _ := c.end(t)
		require.Equal(t, 1, code, c.err)
		require.Contains(t, c.err.String(), "mounted as a single file")
		names, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Len(t, names, 1)
	}
}
