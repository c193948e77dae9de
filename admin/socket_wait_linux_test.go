package admin

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// A file that takes the socket's name leaves the volume unchanged, but ends the wait at the next
// attempt, and so reveals when that is.
func TestWaitingSocketPausesAgainAfterEachAttempt(t *testing.T) {
	t.Parallel()
	dir := volume.Mount(t, "tmpfs", filepath.Join(t.TempDir(), "full"), 1<<20).Dir
	obstacle := filepath.Join(dir, "obstacle")
	require.NoError(t, os.WriteFile(obstacle, nil, 0o600))
	var stat unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &stat))
	require.NoError(t, unix.Mount("", dir, "", unix.MS_REMOUNT, fmt.Sprint("nr_inodes=", stat.Files-stat.Ffree)))
	synctest.Test(t, func(t *testing.T) {
		g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		s, began := &socketServer{path: filepath.Join(dir, "idem.db.sock"), api: new(Handler)}, time.Now()
		time.AfterFunc(hopelessRetry+time.Minute, func() { assert.NoError(t, os.Rename(obstacle, s.path)) })
		require.Nil(t, s.awaitSpace(g, attemptNow(s.path)))
		require.Equal(t, 2*hopelessRetry, time.Since(began))
	})
}
