package tests

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// Without inodes, a service can create neither its socket nor its journal. doctor suspects
// corruption unless the history counts both as a full store.
func TestFullVolumeWithoutInodesIsNoCorruption(t *testing.T) {
	needs.Time(t)
	synctest.Test(t, func(t *testing.T) {
		v := volume.Mount(t, "tmpfs", filepath.Join(needs.SocketDir(t), "disk"), 64<<20)
		path := filepath.Join(v.Dir, "idem.db")
		g, err := idem.Open(path)
		require.NoError(t, err)
		require.NoError(t, g.Close())
		require.NoError(t, unix.Mount("", v.Dir, "", unix.MS_REMOUNT, "nr_inodes=4"))
		require.False(t, disk.SpaceOf(v.Dir).Full)
		for i := 0; err == nil; i++ {
			err = os.Mkdir(filepath.Join(v.Dir, strconv.Itoa(i)), 0o700)
		}
		require.True(t, disk.SpaceOf(v.Dir).Full)

		g, err = idem.Open(path, admin.Socket(admin.Config{}))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		for i := range 40 {
			_, err := idem.Do(t.Context(), g, idem.Key{Scope: "s", ID: strconv.Itoa(i)}, nil, func(context.Context, *idem.Attempt) (int, error) { return i, nil })
			require.NoError(t, err)
		}
		time.Sleep(10 * time.Minute) // the janitor reports the missing journal
		store, err := g.BoltStore()
		require.NoError(t, err)
		history, err := store.History(t.Context())
		require.NoError(t, err)
		require.Len(t, history, 1)
		require.EqualValues(t, 2, history[0].Events[idem.EventStoreError])
		require.Equal(t, map[string]uint64{"full": 2}, history[0].Failures)
	})
}
