//go:build unix

package engine

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/disk"
)

// fillingDisk fails every write to the journal and every commit while it is full.
type fillingDisk struct {
	errno syscall.Errno
	full  atomic.Bool
}

func (d *fillingDisk) config() Config {
	return Config{SegmentBytes: 1 << 16, Hooks: Hooks{
		LogAfter: -1,
		Disk: disk.Calls{WriteAt: func(f *os.File, b []byte, at int64) (int, error) {
			if d.full.Load() {
				return 0, d.errno
			}
			return f.WriteAt(b, at)
		}},
		Commit: func(next func() error) error {
			if d.full.Load() {
				return d.errno
			}
			return next()
		},
	}}
}

// Whatever meets a full disk or quota must leave the store usable, and lose nothing in a crash.
func TestNoSpaceLeavesTheStoreUsable(t *testing.T) {
	t.Parallel()
	write := func(t *testing.T, db *DB) {
		_, _, err := db.Apply(t.Context(), Op{Key: []byte("x"), Value: testValue(50, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.ErrorIs(t, err, storage.ErrFull)
	}
	for name, c := range map[string]struct {
		shares, flushed bool
		meet            func(*testing.T, *DB)
	}{
		"a service writes": {meet: write},
		"a sharer writes":  {shares: true, meet: write},
		"a service ends a segment without batches": {flushed: true, meet: func(t *testing.T, db *DB) {
			generation := db.pipeline.log.Generation()
			require.ErrorIs(t, db.pipeline.role.segmentFull(), boltfile.ErrNoSpace)
			require.Equal(t, generation, db.pipeline.log.Generation(), "recovery would take it for a gap")
		}},
		"a sharer ends its segment": {shares: true, meet: func(t *testing.T, db *DB) {
			require.NoError(t, db.pipeline.role.segmentFull())
		}},
		"a sharer saves counts": {shares: true, meet: func(t *testing.T, db *DB) {
			require.NoError(t, db.pipeline.role.saveCounts(format.Counts{Hours: map[int64]format.HourCounts{1: {1}}}))
		}},
	} {
		for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
			t.Run(name+"/"+errno.Error(), func(t *testing.T) {
				t.Parallel()
				path, disk, open := filepath.Join(t.TempDir(), "idem.db"), &fillingDisk{errno: errno}, Open
				if c.shares {
					open = new(Sharer).Open
				}
				db, err := open(t.Context(), path, disk.config())
				require.NoError(t, err)
				defer func() { require.NoError(t, db.Close()) }()
				putNew(t, db, "a")
				if c.flushed {
					require.NoError(t, db.Flush(t.Context()))
				}

				disk.full.Store(true)
				c.meet(t, db)
				require.NoError(t, db.w.Health.Usable())

				disk.full.Store(false)
				putNew(t, db, "b")
				require.Equal(t, "ab", keysAt(t, asKilled(t, path), false))
			})
		}
	}
}
