package store_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// overwriteBytes is the size of a value whose batch covers several pages.
const overwriteBytes = 9000

// overwriteScript writes to a disk that needs space even to overwrite.
type overwriteScript struct {
	syncScript
	relaxed bool

	// These are guarded by cache.mu.
	journalRoom int
	fileIsFull  bool
}

// TestCrashAfterAFullJournal stops a write of the journal at each sector, writes further batches,
// and cuts the power before each sync. The file either takes the batch, or is full too.
func TestCrashAfterAFullJournal(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"service", "relaxed", "sharer"} {
		for _, fileIsFull := range []bool{false, true} {
			for _, earlier := range []int{1, 6, 13} { // a new segment, the start of one, and a reused one
				t.Run(fmt.Sprintf("%s,file full=%t,after %d", role, fileIsFull, earlier), func(t *testing.T) {
					for sector := torture.Size(0, 8); sector*crashSector < overwriteBytes; sector += torture.Size(1, 100) {
						synctest.Test(t, func(t *testing.T) {
							newOverwriteScript(t, role).run(earlier, sector, fileIsFull)
						})
					}
				})
			}
		}
	}
}

func newOverwriteScript(t *testing.T, role string) *overwriteScript {
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	first := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
	_, err := first.Create(t.Context(), completed("k", "first"))
	require.NoError(t, errors.Join(err, first.Close()))
	s := &overwriteScript{
		syncScript: syncScript{t: t, cache: newPageCache(t, path), possible: map[string][]string{"k": {"first"}}},
		relaxed:    role == "relaxed", journalRoom: math.MaxInt,
	}
	s.cache.syncing = func() bool { return false }
	hooks := s.cache.hooks()
	hooks.Disk.WriteAt = s.writeJournal
	hooks.Tap = func(db *bolt.DB, _ *wal.Config) {
		db.NoSync = true
		hookWrites(t, db, s.writeFile)
	}
	config := hook.WithJournal(hook.With(idem.BoltConfig{CacheBytes: -1}, hooks))
	if role == "sharer" {
		config.KeepOpen = true
		store, err := idem.OpenTransient(t.Context(), path, config)
		require.NoError(t, err)
		s.store, s.close = store, store.Close
	} else {
		store := openFault(t, path, config)
		s.store, s.close = store, store.Close
	}
	return s
}

func (s *overwriteScript) writeJournal(f *os.File, b []byte, off int64) (int, error) {
	fits := len(b)
	if f.Name() != s.cache.path {
		s.locked(func() {
			fits = min(fits, s.journalRoom)
			s.journalRoom -= fits
		})
	}
	if fits == 0 {
		return 0, syscall.ENOSPC
	}
	n, err := s.cache.writeAt(f, b[:fits], off)
	if err == nil && n < len(b) {
		err = syscall.ENOSPC
	}
	return n, err
}

func (s *overwriteScript) writeFile(_ pwrite, b []byte, off int64) (int, error) {
	var full bool
	s.locked(func() { full = s.fileIsFull })
	if full {
		return 0, syscall.ENOSPC
	}
	return s.cache.commitWrite(b, off)
}

func (s *overwriteScript) run(earlier, sector int, fileIsFull bool) {
	for range earlier {
		require.True(s.t, s.replace())
	}
	s.locked(func() {
		s.journalRoom, s.fileIsFull = sector*crashSector, fileIsFull
		s.cache.syncing = func() bool {
			s.cutEachWay()
			return false
		}
	})
	for range 2 {
		require.Equal(s.t, !fileIsFull, s.replace(), "sector %d", sector)
	}
	s.locked(func() { s.journalRoom, s.fileIsFull = math.MaxInt, false })
	for range 2 {
		require.True(s.t, s.replace(), "sector %d", sector)
	}
	require.NoError(s.t, s.close())
	for i, c := range s.cuts {
		c.verify(s.t, s.cache.path+".image", fmt.Sprintf("sector %d, cut %d", sector, i))
	}
}

// cutEachWay keeps no dirty page, every one, and all but the first. Package wal tries all subsets.
func (s *overwriteScript) cutEachWay() {
	for _, lost := range []int{math.MaxInt, 0, 1} {
		s.cut(func() bool {
			lost--
			return lost < 0
		})
	}
}

// replace writes a new value, and reports whether the store has it. Whatever it reads then must be
// the only value that a power cut can leave.
func (s *overwriteScript) replace() (stored bool) {
	s.step++
	ctx, value := s.t.Context(), faultValue(s.step, overwriteBytes)
	old, err := s.store.Get(ctx, faultKey("k"))
	require.NoError(s.t, err)
	swap := s.store.Swap
	if s.relaxed {
		swap = s.store.(idem.RelaxedStore).SwapRelaxed
	}
	s.locked(func() { s.possible["k"] = []string{string(old.Value), value} })
	_, err = swap(ctx, old.Version, completed("k", value))
	time.Sleep(time.Second) // for a relaxed write, and for a flush
	s.read()
	stored = s.possible["k"][0] == value
	if err != nil {
		require.ErrorIs(s.t, err, idem.ErrFull)
		require.False(s.t, stored)
	} else if !s.relaxed {
		require.True(s.t, stored)
	}
	return stored
}
