package store_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

func TestSnapshotOfUnwritableDisk(t *testing.T) {
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	s, path, records := fillDisk(t, hook.WithJournal(idem.BoltConfig{}))
	dir, spare := filepath.Dir(path), t.TempDir()
	require.ErrorIs(t, os.WriteFile(filepath.Join(dir, "other"), make([]byte, 1<<20), 0o600), unix.ENOSPC)
	fmt.Println(faultInjected)
	complete := func(made *idem.Snapshot, err error) {
		require.NoError(t, err)
		requireAll(t, restore(t, made, idem.BoltConfig{}), 0, records, 2000)
	}
	complete(s.Snapshot(t.Context()))

	t.Setenv("TMPDIR", dir)
	_, err := s.Snapshot(t.Context())
	require.ErrorIs(t, err, idem.ErrFull)
	complete(idem.Internal.Snapshot(t.Context(), s, spare))

	_ = s.Close() // it may have to leave the journal
	require.NoError(t, unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	complete(idem.Internal.Snapshot(t.Context(), openFault(t, path, idem.BoltConfig{ReadOnly: true}), spare))
}

func TestCompactErasesOnFullDisk(t *testing.T) {
	needs.Time(t)
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	dir := os.Getenv("IDEM_FAULT_PATH")
	require.NoError(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=24m,mode=0700")) // whose reserve holds a table
	s := openFault(t, filepath.Join(dir, "idem.db"), hook.WithJournal(idem.BoltConfig{}))
	rec, err := s.Create(t.Context(), completed("private", "PRIVATE-BODY"))
	require.NoError(t, err)
	records := fillUp(t, s, 3000)
	fmt.Println(faultInjected)
	require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
	purge(t, s, records/20)
	_, err = s.Compact(t.Context(), nil)
	require.NoError(t, err)
	for _, suffix := range []string{"", ".journal"} {
		raw, err := os.ReadFile(s.Path() + suffix)
		require.NoError(t, err)
		require.False(t, bytes.Contains(raw, rec.Value), suffix)
	}
	requireAll(t, s, records/20, records, 3000)
}
