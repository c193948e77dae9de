package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

const twiceKeys = 120

// twiceHurt is a store that is corrupted more than once. All of its items have one size and one expiry, so that nothing but the
// version distinguishes an outdated page from a current one.
type twiceHurt struct {
	*DB
	t        *testing.T
	path     string
	place    where
	expires  time.Time
	versions [twiceKeys]uint64 // as acknowledged; 0 if the key is absent
}

func twiceKey(i int) []byte { return fmt.Appendf(nil, "k%05d", i) }

func newTwiceHurt(t *testing.T, place where) *twiceHurt {
	s := &twiceHurt{t: t, path: filepath.Join(t.TempDir(), "idem.db"), place: place, expires: time.Now().Add(time.Hour)}
	s.open()
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	s.write(func(int) bool { return true })
	return s
}

func (s *twiceHurt) open() {
	hooks := s.place.hooks()
	hooks.Tap = func(db *bolt.DB, c *wal.Config) {
		db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
	}
	db, err := Open(s.t.Context(), s.path, Config{SegmentBytes: 1 << 20, Hooks: hooks})
	require.NoError(s.t, err)
	db.merger.Stop()
	s.DB = db
}

// write stores a new version of the keys that keep selects and deletes the others, after accepting the loss of any that fails closed.
// In a store with runs, it leaves a single one.
func (s *twiceHurt) write(keep func(i int) bool) {
	apply := func(op Op) uint64 {
		version, _, err := s.Apply(s.t.Context(), op)
		require.NoError(s.t, err, "%s", op.Key)
		return version
	}
	for _, i := range s.closed(s.DB) {
		apply(Op{Key: twiceKey(i), If: Damaged()})
		s.versions[i] = 0
	}
	for i, old := range s.versions {
		op := Op{Key: twiceKey(i), Expires: s.expires, If: Absent()}
		if old != 0 {
			op.If = At(old)
		}
		if s.versions[i] = 0; keep(i) {
			op.Value = testValue(200, 7)
			s.versions[i] = apply(op)
		} else if old != 0 {
			apply(op)
		}
	}
	require.NoError(s.t, s.Flush(s.t.Context()))
	if runs := s.w.Current().Runs; len(runs) > 1 {
		_, err := s.merger.Step(merge.NewJob(runs))
		require.NoError(s.t, err)
	}
}

// closed returns the keys that fail closed. Every other key must have its last version, or be absent if it was deleted.
func (s *twiceHurt) closed(db *DB) (keys []int) {
	s.t.Helper()
	for i, want := range s.versions {
		var got uint64
		err := db.Get(s.t.Context(), twiceKey(i), func(value, _ []byte) error {
			if value == nil {
				return nil
			}
			got = item.Version(value)
			return db.w.CheckValue(twiceKey(i), value)
		})
		if errors.Is(err, storage.ErrCorrupt) {
			keys = append(keys, i)
			continue
		}
		require.NoError(s.t, err)
		require.Equal(s.t, want, got, "the version of key %d, or 0 if it is absent", i)
	}
	return keys
}

// pagesOf returns the root and then the leaves of a table, or of the tree if it is nil.
func (s *twiceHurt) pagesOf(table *run.Table) (pages []uint64) {
	require.NoError(s.t, s.w.File.View(func(tx *bolt.Tx) error {
		b, err := checked.Root(tx).Bucket(format.BucketTree)
		if table != nil {
			b, err = table.Below(checked.Root(tx))
		}
		pages = []uint64{b.Page()}
		b.Walk(nil, func(it pagewalk.Item) bool { pages = append(pages, it.Page); return true }, nil)
		return err
	}))
	require.NotZero(s.t, pages[0], "the bucket is inline")
	return slices.Compact(pages)
}

// itemPages is pagesOf for the part that has the items.
func (s *twiceHurt) itemPages() []uint64 {
	if s.place == inTree {
		return s.pagesOf(nil)
	}
	return s.pagesOf(s.w.Current().Runs[0].Tables[0])
}

// zero closes the store and erases pages.
func (s *twiceHurt) zero(pages ...uint64) {
	require.NoError(s.t, s.Close())
	content, err := os.ReadFile(s.path)
	require.NoError(s.t, err)
	for _, id := range pages {
		clear(content[int(id)*os.Getpagesize():][:os.Getpagesize()])
	}
	require.NoError(s.t, os.WriteFile(s.path, content, 0o600))
}

// repairDuringCopy opens the store and repairs it while a copy keeps the repair from freeing pages.
func (s *twiceHurt) repairDuringCopy() {
	s.open()
	defer s.w.File.KeepSize()()
	require.NoError(s.t, s.w.Repair(s.t.Context()))
}

// leaveUnfinished writes the present items to a table that no run lists, as a flush that is cut short does, and returns its pages.
func (s *twiceHurt) leaveUnfinished() []uint64 {
	var items [twiceKeys][]byte
	for i := range items {
		require.NoError(s.t, s.Get(s.t.Context(), twiceKey(i), func(value, _ []byte) error { items[i] = slices.Clone(value); return nil }))
	}
	left := &run.Run{}
	require.NoError(s.t, s.w.Update(writer.Bulk, func(tx *format.Tx) (err error) {
		left.ID, err = run.NewID(tx.Raw)
		out := run.Appender{Tx: tx.Raw, Run: left}
		for i, value := range items {
			if value != nil {
				err = errors.Join(err, out.Put(twiceKey(i), value, false))
			}
		}
		return errors.Join(err, out.Close())
	}, nil))
	return s.pagesOf(left.Tables[0])
}

// recoverBothWays returns the keys that fail closed after a salvage of the closed store, and after its repair.
func (s *twiceHurt) recoverBothWays() (salvaged, repaired []int) {
	to := filepath.Join(s.t.TempDir(), "new.db")
	_, err := recovery.Salvage(s.t.Context(), s.path, to)
	require.NoError(s.t, err)
	db, err := Open(s.t.Context(), to, Config{ReadOnly: true})
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, db.Close()) }()
	salvaged = s.closed(db)

	s.open()
	s.closed(s.DB)
	require.NoError(s.t, s.w.Repair(s.t.Context()))
	return salvaged, s.closed(s.DB)
}

// outdatedPages are the ways in which sound pages with old items stay allocated.
var outdatedPages = map[string]func(s *twiceHurt, victim func(pages []uint64) uint64){
	"repair during a copy": func(s *twiceHurt, victim func([]uint64) uint64) {
		s.zero(victim(s.itemPages()))
		s.repairDuringCopy()
	},
	"unfinished run": func(s *twiceHurt, _ func([]uint64) uint64) { s.leaveUnfinished() },
	"corrupt unfinished run": func(s *twiceHurt, victim func([]uint64) uint64) {
		s.zero(victim(s.leaveUnfinished()))
		s.open() // drops it
	},
	"corrupt unfinished run dropped during a copy": func(s *twiceHurt, victim func([]uint64) uint64) {
		id := victim(s.leaveUnfinished())
		f, err := os.OpenFile(s.path, os.O_WRONLY, 0)
		require.NoError(s.t, err)
		_, err = f.WriteAt(make([]byte, os.Getpagesize()), int64(id)*int64(os.Getpagesize()))
		require.NoError(s.t, errors.Join(err, f.Close()))
		defer s.w.File.KeepSize()()
		require.NoError(s.t, s.merger.DropUnfinished())
	},
}

func eachWayToOutdatedPages(t *testing.T, test func(t *testing.T, place where, leave func(*twiceHurt, func([]uint64) uint64))) {
	for name, leave := range outdatedPages {
		for _, place := range []string{"tree", "run"} {
			t.Run(name+"/"+place, func(t *testing.T) {
				t.Parallel()
				test(t, places[place], leave)
			})
		}
	}
}

func rootPage(pages []uint64) uint64 { return pages[0] }

// The current items are lost altogether, and the outdated pages fit their place exactly.
func TestOutdatedPagesReplaceNoLostOnes(t *testing.T) {
	t.Parallel()
	eachWayToOutdatedPages(t, func(t *testing.T, place where, leave func(*twiceHurt, func([]uint64) uint64)) {
		s := newTwiceHurt(t, place)
		leave(s, rootPage)
		s.write(func(int) bool { return true })
		s.zero(s.itemPages()...)
		salvaged, repaired := s.recoverBothWays()
		require.Len(t, salvaged, twiceKeys)
		require.Len(t, repaired, twiceKeys)
	})
}

// Once the janitor has freed the outdated pages, a corrupt branch loses nothing again.
func TestOutdatedPagesAreFreedLater(t *testing.T) {
	t.Parallel()
	eachWayToOutdatedPages(t, func(t *testing.T, place where, leave func(*twiceHurt, func([]uint64) uint64)) {
		for _, reopen := range []bool{false, true} {
			s := newTwiceHurt(t, place)
			leave(s, rootPage)
			s.write(func(int) bool { return true })
			if reopen {
				s.zero()
				s.open()
			}
			_, err := s.Expire(t.Context(), 1)
			require.NoError(t, err)
			s.zero(rootPage(s.itemPages()))
			salvaged, repaired := s.recoverBothWays()
			require.Empty(t, salvaged)
			require.Empty(t, repaired)
		}
	})
}

// TestTortureTwoCorruptions varies the pages that both corruptions hit, and the keys that are written between them.
func TestTortureTwoCorruptions(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	eachWayToOutdatedPages(t, func(t *testing.T, place where, leave func(*twiceHurt, func([]uint64) uint64)) {
		torture.Rounds(t, torture.Size(25, 4), func(t *testing.T, random *rand.Rand) {
			someKeys := func() func(int) bool {
				from, n, step := random.IntN(2)*random.IntN(twiceKeys-40), 40+random.IntN(twiceKeys), 1+random.IntN(2)
				return func(i int) bool { return from <= i && i < from+n && i%step == 0 }
			}
			s := newTwiceHurt(t, place)
			s.write(someKeys())
			leave(s, func(pages []uint64) uint64 { return pages[random.IntN(len(pages))] })
			s.write(someKeys())
			spared := random.IntN(4)
			s.zero(slices.DeleteFunc(s.itemPages(), func(uint64) bool { return random.IntN(4) < spared })...)
			s.recoverBothWays()
			s.write(someKeys())
			require.Empty(t, s.closed(s.DB))
			_, found := checkAll(t, s.DB)
			require.Empty(t, found)
		})
	})
}
