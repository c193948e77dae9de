package store_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// crashConfig opens an image. Nothing that happens from then on must survive a
// crash, so nothing is synced.
var crashConfig = hook.With(idem.BoltConfig{
	LockTimeout: -1, Grace: -1, CacheBytes: -1, SegmentBytes: hook.MinSegmentBytes,
}, engine.Hooks{Tap: func(db *bolt.DB, c *wal.Config) {
	db.NoSync = true
	c.Sync = func(*os.File) error { return nil }
}})

// crashCount counts the images and what was in them, as proof that the states
// that matter came up.
type crashCount struct {
	rounds                                                    int
	images, withLog, withoutLog, torn, recoveries, inRecovery int
	transactions, former, both                                int
}

// TestTortureCrashStates records every write and sync of both files while a store
// is used, merged, and closed, and then opens what a crash at any moment may have
// left: what was synced, and of the rest any sectors, old, zero or garbage. The
// writes of some recoveries are recorded too, for crashes during recovery.
// The journal has either of its names, and some folders have both.
func TestTortureCrashStates(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	var count crashCount
	torture.Rounds(t, 3, func(t *testing.T, random *rand.Rand) { crashRound(t, random, &count) })
	t.Logf("%d images, %d with a journal, %d without, %d torn, %d of %d recoveries",
		count.images, count.withLog, count.withoutLog, count.torn, count.inRecovery, count.recoveries)
	for _, n := range []int{count.withLog, count.withoutLog, count.torn, count.recoveries, count.inRecovery, count.transactions, count.former, count.both} {
		require.Greater(t, n, 20)
	}
	require.Greater(t, count.images, 1000)
}

func crashRound(t *testing.T, random *rand.Rand, count *crashCount) {
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
	log, config := recordDisk(t, path, hook.With(idem.BoltConfig{
		Grace: -1, CacheBytes: -1, SegmentBytes: hook.MinSegmentBytes,
	}, engine.Hooks{LogAfter: -1 + 2*random.IntN(2)*random.IntN(40)})) // the journal starts immediately, or later
	work := &crashWork{log: log, writes: make(map[string][]crashWrite)}
	s, err := idem.OpenBoltStore(t.Context(), path, config)
	require.NoError(t, err)
	if count.rounds++; count.rounds%2 == 0 {
		work.small = true
		work.run(t, s, random.Uint64(), 16, 100)
	} else {
		work.run(t, s, random.Uint64(), 4, 120)
	}
	require.NoError(t, s.Close())
	require.False(t, t.Failed())

	image := filepath.Join(hook.MemoryDir(t), "idem.db")
	share := 700 / float64(len(log.events)) // of the moments
	log.crashes(func(c *crash) {
		if last := c.at == len(log.events); !last && random.Float64() > share {
			return
		}
		d := c.image(random).withAnyNames(t, image, random)
		count.add(c, d)
		work.try(t, d, image, c.at)
		if random.IntN(30) == 0 {
			count.recoveries++
			work.crashRecovery(t, d, image, c.at, random, count)
		}
	})
	count.transactions += work.transactions
}

func (n *crashCount) add(c *crash, d diskImage) {
	n.images++
	if d.log != nil {
		n.withLog++
	} else {
		n.withoutLog++
	}
	if d.former {
		n.former++
	}
	if d.spent != nil {
		n.both++
	}
	if len(c.pending.file)+len(c.pending.log) > 0 {
		n.torn++
	}
}

// try verifies an image. One that fails is kept.
func (w *crashWork) try(t *testing.T, d diskImage, path string, at int) {
	d.write(t, path)
	defer func() {
		if !t.Failed() {
			return
		}
		dir, err := os.MkdirTemp("", "idem-crash-")
		if err == nil {
			d.write(t, filepath.Join(dir, "idem.db"))
		}
		t.Logf("moment %d of %d, the image is in %s", at, len(w.log.events), dir)
	}()
	w.verify(t, path, at)
}

// crashRecovery recovers an image, records that, and tries crashes in between.
func (w *crashWork) crashRecovery(t *testing.T, d diskImage, path string, at int, random *rand.Rand, count *crashCount) {
	d.write(t, path)
	log, config := recordDisk(t, path, idem.BoltConfig{Grace: -1, CacheBytes: -1, SegmentBytes: hook.MinSegmentBytes, LockTimeout: -1})
	s, err := idem.OpenBoltStore(t.Context(), path, config)
	require.NoError(t, err)
	require.NoError(t, s.Close())
	share := 10 / float64(len(log.events)+1)
	log.crashes(func(c *crash) {
		if random.Float64() > share {
			return
		}
		d := c.image(random)
		count.add(c, d)
		count.inRecovery++
		w.try(t, d, path, at)
	})
}
