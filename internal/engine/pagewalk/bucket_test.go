package pagewalk_test

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// deepTree is a bucket of three levels whose free pages hold an outdated copy of it.
type deepTree struct {
	data []byte
	meta pagewalk.Meta
	root uint64
	keys [][]byte
}

const currentVersion = 2

func newDeepTree(t *testing.T) (d deepTree) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, PageSize: 512})
	require.NoError(t, err)
	for i := range 24 {
		d.keys = append(d.keys, fmt.Appendf(nil, "%060d", 3*i))
	}
	for version := range uint64(currentVersion) {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("b"))
			for _, key := range d.keys {
				require.NoError(t, b.Put(key, item.Removal(key, version+1, 1)))
			}
			return err
		}))
	}
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		require.Equal(t, 3, tx.Bucket([]byte("b")).Stats().Depth)
		d.root = uint64(tx.Bucket([]byte("b")).Root())
		return nil
	}))
	require.NoError(t, db.Close())
	d.data, err = os.ReadFile(path)
	require.NoError(t, err)
	d.meta, err = pagewalk.ReadMeta(bytes.NewReader(d.data), math.MaxUint64)
	require.NoError(t, err)
	return d
}

func whole(it pagewalk.Item) bool { return it.Key == nil || item.IsWhole(it.Key, it.Value) }

// requireNoWrongAnswer looks up, walks and prepares a write of every key, and returns how many lookups fail.
func (d deepTree) requireNoWrongAnswer(t *testing.T, corruption string) (failed int) {
	t.Helper()
	b := pagewalk.Mapped(d.data, d.meta).At(d.root)
	var lost []pagewalk.Damage
	seen, broken := make(map[string]uint64), 0
	b.Walk(nil, func(it pagewalk.Item) bool {
		if seen[string(it.Key)] += item.Version(it.Value); !whole(it) {
			broken++
		}
		return true
	}, func(part pagewalk.Damage) bool { lost = append(lost, part); return true })
	var v pagewalk.Verified
	for _, key := range d.keys {
		if it, err := b.Get(key, whole); err != nil {
			if failed++; broken == 0 && v.Around(b, key) == nil {
				t.Fatalf("%s: %s is unreadable but writable", corruption, key)
			}
		} else if whole(it) && item.Version(it.Value) != currentVersion {
			t.Fatalf("%s: %s is absent or outdated", corruption, key)
		}
		covers := func(p pagewalk.Damage) bool {
			return bytes.Compare(p.After, key) < 0 && (p.Before == nil || bytes.Compare(key, p.Before) < 0)
		}
		if broken == 0 && seen[string(key)] != currentVersion && !slices.ContainsFunc(lost, covers) {
			t.Fatalf("%s: the walk misses %s", corruption, key)
		}
	}
	if broken == 0 && failed+len(lost) > 0 {
		require.Error(t, b.Verify(), corruption)
		require.False(t, firstProblem(t, d.data)[0].Leaked, corruption)
	}
	return failed
}

func TestCorruptTreeNeverAnswersWrongly(t *testing.T) {
	t.Parallel()
	d := newDeepTree(t)
	require.Zero(t, d.requireNoWrongAnswer(t, "none"))
	for id := uint64(2); id < d.meta.Pages; id++ {
		if id == d.meta.Root || id == d.meta.Freelist || pagewalk.Mapped(d.data, d.meta).IsFree(id) {
			continue
		}
		page := fields(d.data[int64(id)*d.meta.PageSize:][:d.meta.PageSize])
		sound := fields(bytes.Clone(page))
		for bit := 0; bit < 8*len(bytes.TrimRight(sound, "\x00")); bit += torture.Size(1, 13) {
			page[bit/8] ^= 1 << (bit % 8)
			d.requireNoWrongAnswer(t, fmt.Sprintf("page %d, bit %d", id, bit))
			copy(page, sound)
		}
		for i := 0; sound.u16(8) == branch && i < int(sound.u16(10)); i++ {
			for target := range d.meta.Pages { // cycles, skipped levels and outdated copies
				page.set64(24+16*i, target)
				d.requireNoWrongAnswer(t, fmt.Sprintf("page %d, child %d at page %d", id, i, target))
			}
			copy(page, sound)
		}
		clear(page)
		if failed := d.requireNoWrongAnswer(t, fmt.Sprintf("page %d zeroed", id)); sound.u16(8) == leaf {
			require.EqualValues(t, sound.u16(10), failed, "only the keys of the leaf fail")
		}
		copy(page, sound)
	}
}

func TestMappedMetaRejectsTornHeader(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, PageSize: 512})
	require.NoError(t, err)
	require.NoError(t, db.Close())
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data = data[:4*512]

	meta, ok := pagewalk.MappedMeta(data, 512, 1)
	require.True(t, ok)
	require.Equal(t, pagewalk.Meta{PageSize: 512, Root: 3, Freelist: 2, Pages: 4, TxID: 1}, meta)
	data[512+48]++ // a commit has replaced the freelist's page number, but not yet the ID
	_, ok = pagewalk.MappedMeta(data, 512, 1)
	require.False(t, ok)
}
