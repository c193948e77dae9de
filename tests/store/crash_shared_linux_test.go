package store_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// tapShared is tap for sharers, whose syncs overlap with writes and may be of a journal that was removed since.
func (l *diskLog) tapShared(db *bolt.DB, c *wal.Config) {
	l.tap(db, c)
	created := c.Sync
	c.Sync = func(f *os.File) error {
		if f.Name() != l.path+wal.Suffix {
			return created(f)
		}
		time.Sleep(time.Millisecond) // others append meanwhile
		l.mu.Lock()
		defer l.mu.Unlock()
		synced, err := f.Stat()
		if named, _ := os.Stat(f.Name()); os.SameFile(synced, named) {
			l.events = append(l.events, diskEvent{what: logSync})
		}
		return err
	}
}

// TestTortureSharedCrashStates is TestTortureCrashStates for three sharers. A sharer also continues half of the images.
func TestTortureSharedCrashStates(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	overlapping := 0
	torture.Rounds(t, 2, func(t *testing.T, random *rand.Rand) {
		path := filepath.Join(hook.MemoryDir(t), "idem.db")
		require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
		log, config := recordDisk(t, path, idem.BoltConfig{LockTimeout: time.Minute, SegmentBytes: hook.MinSegmentBytes})
		hook.Of(&config).Tap = log.tapShared
		work := &crashWork{log: log, writes: make(map[string][]crashWrite)}
		a, b, c := openSharer(t, path, config), openSharer(t, path, config), openSharer(t, path, config)
		work.runOn(t, []crashStore{a, b, c}, random.Uint64(), 6, 50)
		for _, s := range []*idem.TransientStore{a, b, c} {
			require.NoError(t, s.Close())
		}
		require.NoFileExists(t, path+wal.Suffix)

		image := filepath.Join(hook.MemoryDir(t), "idem.db")
		log.crashes(func(c *crash) {
			if len(c.pending.log) > 1 {
				overlapping++
			} else if c.at < len(log.events) && random.IntN(len(log.events)) > 200 {
				return
			}
			d := c.image(random).withAnyNames(t, image, random)
			if random.IntN(2) == 0 {
				d = continueImage(t, d, image)
			}
			work.try(t, d, image, c.at)
		})
	})
	require.Positive(t, overlapping)
}

// continueImage returns what a sharer leaves that writes to the image and is killed.
func continueImage(t *testing.T, d diskImage, path string) diskImage {
	d.write(t, path)
	s := openSharer(t, path, crashConfig)
	rec, err := s.Create(t.Context(), completed("continued", ""))
	require.NoError(t, err)
	require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
	d = readDisk(t, path)
	require.NoError(t, s.Close())
	return d
}
