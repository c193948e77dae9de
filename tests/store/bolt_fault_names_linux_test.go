package store_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
)

// watchOpening returns a function that reports whether the directory itself was opened since, as syncing it requires.
func watchOpening(t *testing.T, dir string) (opened func() bool) {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Close(fd)) })
	_, err = unix.InotifyAddWatch(fd, dir, unix.IN_OPEN)
	require.NoError(t, err)
	return func() bool {
		events := make([]byte, 1<<16)
		n, _ := unix.Read(fd, events) // EAGAIN without events
		for events = events[:max(n, 0)]; len(events) > 0; {
			nameBytes := binary.NativeEndian.Uint32(events[12:])
			if nameBytes == 0 {
				return true
			}
			events = events[unix.SizeofInotifyEvent+nameBytes:]
		}
		return false
	}
}

func TestCreatingAStoreSyncsItsParents(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	dir := filepath.Join(top, "state", "idem")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	first, second := watchOpening(t, top), watchOpening(t, filepath.Dir(dir))
	require.NoError(t, openFault(t, filepath.Join(dir, "idem.db"), idem.Internal.Visitor(idem.BoltConfig{})).Close())
	require.True(t, first())
	require.True(t, second())

	require.NoError(t, openFault(t, filepath.Join(dir, "idem.db"), idem.Internal.Visitor(idem.BoltConfig{})).Close())
	require.False(t, first() || second(), "only the creation pays for it")
}

// The creator of an unsealed file may have died before it synced the name, or seen that fail.
func TestVisitorSyncsTheNameOfAnUnsealedFile(t *testing.T) {
	t.Parallel()
	path := faultFile(t, 1, 10)
	db, err := bolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, db.Update(func(*bolt.Tx) error { return nil }))
	require.NoError(t, db.Close())
	opened := watchOpening(t, filepath.Dir(path))
	for _, want := range []bool{true, false} {
		require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
		require.Equal(t, want, opened())
	}
}
