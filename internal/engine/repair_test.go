package engine

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const repairItems = 300

// hurtStore is a store whose file a test corrupts.
type hurtStore struct {
	*DB
	t     *testing.T
	place where
}

func newHurtStore(t *testing.T, w where, retention time.Duration) *hurtStore {
	s := &hurtStore{t: t, place: w}
	s.open(filepath.Join(t.TempDir(), "idem.db"))
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	w.fill(t, s.DB, repairItems, time.Now().Add(retention))
	return s
}

func (s *hurtStore) open(path string) {
	db, err := Open(s.t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: s.place.hooks()})
	require.NoError(s.t, err)
	db.merger.Stop()
	s.DB = db
}

// spot is a leaf and the root of a bucket.
type spot struct {
	leaf, root, freelist []byte
	item                 []byte // the rest of the leaf, from the key of the middle item
}

// corrupt changes a top-level bucket, or the oldest table if name is nil, while the store is closed.
func (s *hurtStore) corrupt(change func(spot), names ...[]byte) {
	_ = s.Close() // it may be poisoned on purpose
	content, err := os.ReadFile(s.w.Path)
	require.NoError(s.t, err)
	reader, err := Open(s.t.Context(), s.w.Path, Config{ReadOnly: true})
	require.NoError(s.t, err)
	for _, name := range names {
		require.NoError(s.t, reader.w.File.View(func(tx *bolt.Tx) error {
			b, err := checked.Root(tx).Bucket(name)
			if runs := reader.w.Current().Runs; name == nil {
				b, err = runs[len(runs)-1].Tables[0].Below(checked.Root(tx))
			}
			var items []pagewalk.Item
			b.Walk(nil, func(it pagewalk.Item) bool { items = append(items, it); return true }, nil)
			it, size := items[len(items)/2], uint64(checked.Meta(tx).PageSize)
			leaf := content[it.Page*size:][:size]
			change(spot{leaf, content[b.Page()*size:][:size], content[checked.Meta(tx).Freelist*size:][:size], leaf[bytes.Index(leaf, it.Key):]})
			return err
		}))
	}
	require.NoError(s.t, reader.Close())
	require.NoError(s.t, os.WriteFile(s.w.Path, content, 0o600))
	s.open(s.w.Path)
}

func zeroLeaf(at spot) { clear(at.leaf) }

func (s *hurtStore) put(key string, c Condition, retention time.Duration) error {
	_, _, err := s.Apply(s.t.Context(), Op{Key: []byte(key), Value: testValue(200, 8), Expires: s.Clock().Now().Add(retention), If: c})
	return err
}

func (s *hurtStore) rewrite(key string, retention time.Duration) {
	var version uint64
	require.NoError(s.t, s.Get(s.t.Context(), []byte(key), func(value, _ []byte) error { version = item.Version(value); return nil }))
	require.NoError(s.t, s.put(key, At(version), retention))
}

func (s *hurtStore) accept(key string) {
	_, _, err := s.Apply(s.t.Context(), Op{Key: []byte(key), If: Damaged()})
	require.NoError(s.t, err)
}

// closedKeys returns the original keys that fail closed, and requires that the others are present.
func (s *hurtStore) closedKeys() (keys []string) {
	for i := range repairItems {
		key := fmt.Sprintf("k%05d", i)
		if err := get(s.t, s.DB, key); err != nil {
			require.ErrorIs(s.t, err, storage.ErrCorrupt, key)
			require.ErrorIs(s.t, s.put(key, Absent(), time.Hour), storage.ErrCorrupt, key)
			keys = append(keys, key)
		}
	}
	return keys
}

func (s *hurtStore) requireSound() {
	_, found := checkAll(s.t, s.DB)
	require.Empty(s.t, found)
}

func TestCorruptionStaysLocal(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	leaf := os.Getpagesize() / 200
	for name, c := range map[string]struct {
		place   where
		buckets [][]byte
		change  func(spot)
		most    int // keys that fail closed
	}{
		"run leaf":       {inRun, [][]byte{nil}, zeroLeaf, leaf},
		"run key":        {inRun, [][]byte{nil}, func(at spot) { at.item[1] ^= 4 }, 1},
		"run value":      {inRun, [][]byte{nil}, func(at spot) { at.item[60] ^= 1 }, 1},
		"tree leaf":      {inTree, [][]byte{format.BucketTree}, zeroLeaf, leaf},
		"tree key":       {inTree, [][]byte{format.BucketTree}, func(at spot) { at.item[1] ^= 4 }, 1},
		"index leaf":     {inTree, [][]byte{format.BucketExpiry}, zeroLeaf, 0},
		"tree and index": {inTree, [][]byte{format.BucketTree, format.BucketExpiry}, zeroLeaf, leaf},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newHurtStore(t, c.place, time.Hour)
				s.corrupt(c.change, c.buckets...)
				if len(c.buckets) == 1 {
					require.NoError(t, s.put("k00150+", Absent(), time.Hour), "a new key in the corrupt part")
				} else {
					require.ErrorIs(t, s.put("k00150+", Absent(), time.Hour), storage.ErrCorrupt, "nothing proves it new")
					_, err := s.Expire(t.Context(), 1)
					require.NoError(t, err)
				}
				require.NoError(t, s.Flush(t.Context()))
				_, err := s.merger.Step(merge.NewJob(s.w.Current().Runs))
				require.NoError(t, err)
				s.requireSound()
				closed := s.closedKeys()
				require.LessOrEqual(t, len(closed), c.most)
				require.Equal(t, c.most > 0, slices.Contains(closed, "k00150"))

				s.restoreSnapshot()
				require.Equal(t, closed, s.closedKeys())
				shown := false
				require.NoError(t, s.Scan(t.Context(), []byte("k00150"), nil, func(_, value, _ []byte) bool { shown = shown || len(value) == 0; return true }))
				require.Equal(t, c.most > 0, shown)

				time.Sleep(time.Hour + 2*time.Minute)
				_, err = s.Expire(t.Context(), 1000)
				require.NoError(t, err)
				require.Empty(t, s.w.Current().Lost)
				require.Empty(t, s.w.Current().Runs)
				require.Zero(t, s.w.Stored().Items)
				require.NoError(t, s.put("k00150", Absent(), time.Hour))
			})
		})
	}
}

func (s *hurtStore) restoreSnapshot() {
	f, err := s.Snapshot(s.t.Context())
	require.NoError(s.t, err)
	content, err := io.ReadAll(f)
	require.NoError(s.t, err)
	require.NoError(s.t, f.Close())
	require.NoError(s.t, s.Close())
	require.NoError(s.t, os.WriteFile(s.w.Path, content, 0o600))
	s.open(s.w.Path)
}

func TestLossSparesNewerItems(t *testing.T) {
	t.Parallel()
	s := newHurtStore(t, inRun, time.Hour)
	s.rewrite("k00150", time.Hour)
	require.NoError(t, s.Flush(t.Context()))
	s.corrupt(zeroLeaf, nil)
	require.NoError(t, s.w.Repair(t.Context()))
	closed := s.closedKeys()
	require.NotContains(t, closed, "k00150")

	s.accept(closed[0])
	require.NoError(t, s.put(closed[0], Absent(), time.Hour))
	require.Equal(t, closed[1:], s.closedKeys())
	s.accept(s.Reader().Loss())
	require.ErrorIs(t, get(t, s.DB, closed[1]), errAbsent)
}

func TestLossHidesOlderItems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newHurtStore(t, inRun, 3*time.Hour)
		for i := 100; i < 200; i++ {
			s.rewrite(fmt.Sprintf("k%05d", i), time.Hour) // Close flushes them to the tree
		}
		s.corrupt(zeroLeaf, format.BucketTree)
		require.NoError(t, s.w.Repair(t.Context()))
		time.Sleep(2 * time.Hour)
		require.Contains(t, s.closedKeys(), "k00150")
		s.accept("k00150")
		require.ErrorIs(t, get(t, s.DB, "k00150"), errAbsent)
	})
}

func TestRepairKeepsOrphanedLeaves(t *testing.T) {
	t.Parallel()
	for w, name := range map[where][]byte{inRun: nil, inTree: format.BucketTree} {
		s := newHurtStore(t, w, time.Hour)
		s.corrupt(func(at spot) { clear(at.root) }, name)
		require.NoError(t, s.w.Repair(t.Context()))
		s.requireSound()
		require.Empty(t, s.Reader().Loss())
		require.Empty(t, s.closedKeys())
	}
}

// Without a freelist nothing distinguishes orphaned leaves from outdated ones, so they answer only after an operator has accepted that.
func TestRepairWithholdsDoubtfulLeaves(t *testing.T) {
	t.Parallel()
	for w, name := range map[where][]byte{inRun: nil, inTree: format.BucketTree} {
		s := newHurtStore(t, w, time.Hour)
		s.corrupt(func(at spot) { clear(at.root); clear(at.freelist) }, name)
		require.NoError(t, s.w.Repair(t.Context()))
		s.requireSound()
		require.Len(t, s.closedKeys(), repairItems)
		s.accept(s.Reader().Loss())
		require.Empty(t, s.closedKeys())
	}
}

func TestRecoveryAroundCorruptTree(t *testing.T) {
	t.Parallel()
	s := newHurtStore(t, inLog, time.Hour)
	s.corrupt(nil) // reopens, with everything in the tree
	s.rewrite("k00150", time.Hour)
	require.NoError(t, s.SkipVersions(t.Context(), 1<<20)) // a commit that could have replaced it
	s.rewrite("k00151", time.Hour)
	_ = s.w.Health.Poison(storage.ErrClosed) // keeps the journal
	s.corrupt(zeroLeaf, format.BucketTree)
	closed := s.closedKeys()
	require.Contains(t, closed, "k00150")
	require.NotContains(t, closed, "k00151")
	s.requireSound()
}

// A corrupt key that spells another key must neither replace that key's item nor vanish with it.
func TestCorruptKeyImpersonates(t *testing.T) {
	t.Parallel()
	for _, discard := range []bool{false, true} {
		s := newHurtStore(t, inRun, time.Hour)
		for i := 130; i <= 170; i += 2 {
			s.rewrite(fmt.Sprintf("k%05d", i), time.Hour)
		}
		s.corrupt(func(at spot) { at.item[5] ^= 1 }, format.BucketTree)
		if discard {
			s.accept("k00151")
			require.ErrorIs(t, get(t, s.DB, "k00150"), storage.ErrCorrupt)
			continue
		}
		_, err := s.merger.Step(merge.NewJob(s.w.Current().Runs))
		require.NoError(t, err)
		require.NoError(t, s.w.Repair(t.Context()))
		require.Equal(t, []string{"k00150"}, s.closedKeys())
	}
}
