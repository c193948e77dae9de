package pagewalk_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// half returns a file whose second half is free, and what is in it.
func half(t testing.TB) (data []byte, content string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, FreelistType: bolt.FreelistArrayType})
	require.NoError(t, err)
	for _, name := range []string{"first", "second"} {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucket([]byte(name))
			for i := range 1000 {
				err = errors.Join(err, b.Put(fmt.Appendf(nil, "%s-%d", name, i), make([]byte, 200)))
			}
			return err
		}))
	}
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("second")) }))
	require.NoError(t, db.Update(func(*bolt.Tx) error { return nil }))
	require.NoError(t, db.Close())
	data, err = os.ReadFile(path)
	require.NoError(t, err)
	return data, contentOf(t, data)
}

// contentOf lists all keys of a file, which must be whole.
func contentOf(t testing.TB, data []byte) string {
	t.Helper()
	require.Empty(t, walk(t, data))
	path := filepath.Join(t.TempDir(), "x.db")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, FreelistType: bolt.FreelistArrayType})
	require.NoError(t, err)
	defer db.Close()
	var keys bytes.Buffer
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			return b.ForEach(func(k, v []byte) error { _, err := fmt.Fprintf(&keys, "%s/%s:%d\n", name, k, len(v)); return err })
		})
	}))
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { // there must be room where it looks for some
		b, err := tx.CreateBucket([]byte("more"))
		return errors.Join(err, b.Put([]byte("large"), make([]byte, 100_000)))
	}))
	return keys.String()
}

// fakeFile is a file in memory that remembers what a crash could leave of it, and fails at a call.
type fakeFile struct {
	data     []byte // as a reader sees it
	synced   []byte
	unsynced []func(data []byte) []byte // changes since the last sync
	crashes  [][]byte
	failAt   int // number of the call to fail, from 1
}

func (f *fakeFile) ReadAt(b []byte, off int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, off)
}

var errDisk = errors.New("the disk fails")

// change makes one of the changes that a crash may leave out, or leave half done.
func (f *fakeFile) change(whole, part func(data []byte) []byte) error {
	if f.failAt--; f.failAt == 0 {
		return errDisk
	}
	f.unsynced = append(f.unsynced, whole)
	f.crashes = append(f.crashes, whole(bytes.Clone(f.synced)), part(bytes.Clone(f.synced)))
	f.data = whole(f.data)
	return nil
}

func (f *fakeFile) WriteAt(b []byte, off int64) (int, error) {
	b = bytes.Clone(b)
	put := func(n int) func([]byte) []byte {
		return func(data []byte) []byte { copy(data[off:], b[:n]); return data }
	}
	if len(b) < 512 { // a header is torn at any byte
		for n := range b {
			f.crashes = append(f.crashes, put(n)(bytes.Clone(f.synced)))
		}
	}
	return len(b), f.change(put(len(b)), put(len(b)/2))
}

func (f *fakeFile) Truncate(size int64) error {
	cut := func(data []byte) []byte { return data[:size] }
	return f.change(cut, cut)
}

func (f *fakeFile) Sync() error {
	if f.failAt--; f.failAt == 0 {
		return errDisk
	}
	for _, change := range f.unsynced {
		f.synced = change(bytes.Clone(f.synced))
	}
	f.unsynced, f.crashes = nil, append(f.crashes, f.synced)
	return nil
}

// cut cuts a file and gives back what it does without then.
func cut(t testing.TB, f interface {
	pagewalk.File
	Truncate(size int64) error
}) (published bool, err error) {
	t.Helper()
	m, err := pagewalk.ReadMeta(f, math.MaxUint64)
	require.NoError(t, err)
	err = pagewalk.Cut(f, m, func(newest uint64) {
		require.Equal(t, m.TxID+2, newest)
		published = true
	})
	if err == nil {
		m, err = pagewalk.ReadMeta(f, math.MaxUint64)
		require.NoError(t, err)
		err = errors.Join(f.Truncate(int64(m.Pages)*m.PageSize), f.Sync())
	}
	return published, err
}

// TestCut cuts a file, and then looks at everything that a crash could have left of it.
func TestCut(t *testing.T) {
	t.Parallel()
	data, content := half(t)
	f := &fakeFile{data: bytes.Clone(data), synced: bytes.Clone(data)}
	_, err := cut(t, f)
	require.NoError(t, err)
	require.Less(t, len(f.data), len(data)*6/10)
	require.Equal(t, content, contentOf(t, f.data))
	require.Greater(t, len(f.crashes), 2*80)
	for _, left := range f.crashes {
		require.Equal(t, content, contentOf(t, left))
	}
	published, err := cut(t, f)
	require.NoError(t, err)
	require.False(t, published, "there was nothing to cut off")
}

// cutFile cuts a file of small pages that fill has made, and returns its sizes before and after, and how many pages are free then.
func cutFile(t *testing.T, fill func(update func(bucket string, fn func(b *bolt.Bucket) error))) (before, after, free int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, FreelistType: bolt.FreelistArrayType, PageSize: 1 << 10})
	require.NoError(t, err)
	update := func(bucket string, fn func(b *bolt.Bucket) error) {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			return errors.Join(err, fn(b))
		}))
	}
	fill(update)
	for range 2 { // what can move goes to the first free pages
		update("touched", func(b *bolt.Bucket) error { return b.Put([]byte("k"), nil) })
	}
	for _, db.NoFreelistSync = range []bool{true, false} { // the list of free pages, too
		require.NoError(t, db.Update(func(*bolt.Tx) error { return nil }))
	}
	require.NoError(t, db.Close())
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = cut(t, f)
	require.NoError(t, err)
	left, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, contentOf(t, data), contentOf(t, left))
	db, err = bolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	defer db.Close()
	return len(data), len(left), db.Stats().FreePageN
}

// TestCutLongList: the list of free pages is long and lies where the file is to end, and what is free before it is too scattered for
// another one. The new list has to name the pages of the old one.
func TestCutLongList(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	before, after, _ := cutFile(t, func(update func(string, func(*bolt.Bucket) error)) {
		pages := func(n, size int, do func(b *bolt.Bucket, key []byte, i int) error) {
			update("kept", func(b *bolt.Bucket) (err error) {
				for i := range n {
					err = errors.Join(err, do(b, fmt.Appendf(nil, "%d-%05d", size, i), i))
				}
				return err
			})
		}
		pages(2000, 900, func(b *bolt.Bucket, key []byte, _ int) error { return b.Put(key, make([]byte, 900)) })
		pages(2000, 900, func(b *bolt.Bucket, key []byte, i int) error {
			if i%4 < 2 {
				return b.Delete(key)
			}
			return nil
		})
		pages(50, 5000, func(b *bolt.Bucket, key []byte, _ int) error { return b.Put(key, make([]byte, 5000)) }) // where several are free
		update("large", func(b *bolt.Bucket) error { return b.Put([]byte("k"), make([]byte, 100<<20)) })
		update("large", func(b *bolt.Bucket) error { return b.Delete([]byte("k")) })
	})
	require.Less(t, after, before/20)
}

// TestCutManyFree leaves more free pages than the field for their number can say.
func TestCutManyFree(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	before, after, free := cutFile(t, func(update func(string, func(*bolt.Bucket) error)) {
		for _, b := range []struct {
			name string
			size int
		}{{"first", 70 << 20}, {"between", 50_000}, {"last", 30 << 20}} {
			update(b.name, func(in *bolt.Bucket) error { return in.Put([]byte("k"), make([]byte, b.size)) })
		}
		update("last", func(b *bolt.Bucket) error { return b.Delete([]byte("k")) })
		update("first", func(b *bolt.Bucket) error { return b.Delete([]byte("k")) })
	})
	require.Less(t, after, before*3/4)
	require.Greater(t, free, 0xffff)
}

// TestCutFails has each call fail in turn. What is there afterwards is whole, and unchanged if nothing was published.
func TestCutFails(t *testing.T) {
	t.Parallel()
	data, content := half(t)
	for n := 1; ; n++ {
		f := &fakeFile{data: bytes.Clone(data), synced: bytes.Clone(data), failAt: n}
		published, err := cut(t, f)
		if err == nil {
			require.Equal(t, 9, n, "every call has failed once")
			return
		}
		require.ErrorIs(t, err, errDisk)
		require.Equal(t, content, contentOf(t, f.data))
		if !published {
			require.Len(t, f.data, len(data))
		}
	}
}

// TestCutDamaged: a list that names pages in use must not decide what is cut off.
func TestCutDamaged(t *testing.T) {
	t.Parallel()
	sound, _ := half(t)
	m, err := pagewalk.ReadMeta(bytes.NewReader(sound), math.MaxUint64)
	require.NoError(t, err)
	list := func(data []byte) fields { return data[int64(m.Freelist)*m.PageSize:] }
	for name, damage := range map[string]func(data []byte){
		"its own page":      func(data []byte) { list(data).set64(16, m.Freelist) },
		"behind the end":    func(data []byte) { list(data).set64(16, m.Pages) },
		"a header":          func(data []byte) { list(data).set64(16, 1) },
		"a page twice":      func(data []byte) { list(data).set64(16, list(data).u64(24)) },
		"not a list at all": func(data []byte) { list(data).set16(8, leaf) },
	} {
		data := bytes.Clone(sound)
		damage(data)
		f := &fakeFile{data: data, synced: data}
		published, err := cut(t, f)
		require.Error(t, err, name)
		require.False(t, published, name)
	}
}

// leavesFrom returns the first pages of the leaves that Leaves visits, except in the bucket that lies
// among plain keys, which it may pass over.
func leavesFrom(t *testing.T, r *bytes.Reader, m pagewalk.Meta, from uint64) (firsts []uint64) {
	t.Helper()
	_, err := pagewalk.Leaves(r, m, from, func(l pagewalk.Leaf) bool {
		if len(l.Bucket) < 2 {
			firsts = append(firsts, l.Last+1-uint64(l.Pages))
		}
		return true
	})
	require.NoError(t, err)
	return firsts
}

// TestLeaves compares what Leaves finds with what bbolt tells.
func TestLeaves(t *testing.T) {
	t.Parallel()
	data := image(t, true)
	r := bytes.NewReader(data)
	m, err := pagewalk.ReadMeta(r, math.MaxUint64)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "x.db")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	defer db.Close()
	found := make(map[string]int)
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		pages, err := pagewalk.Leaves(r, m, 0, func(l pagewalk.Leaf) bool {
			b := tx.Cursor().Bucket()
			for _, name := range l.Bucket {
				b = b.Bucket(name)
			}
			require.Equal(t, l.Nested, b.Get(l.Key) == nil)
			require.Equal(t, l.Nested, b.Bucket(l.Key) != nil)
			require.LessOrEqual(t, l.Used, l.Pages*int(m.PageSize))
			require.Less(t, l.Last, m.Pages)
			found[string(bytes.Join(l.Bucket, []byte("/")))]++
			return true
		})
		const headersAndFreelist = 3
		require.Equal(t, m.Pages, headersAndFreelist+pages+uint64(db.Stats().FreePageN))
		require.Equal(t, map[string]int{"": 1, "large": tx.Bucket([]byte("large")).Stats().LeafPageN - 1, "large/nested": 1}, found)
		return err
	}))
	from := m.Pages - 10
	all, late := leavesFrom(t, r, m, 0), leavesFrom(t, r, m, from)
	require.Less(t, len(late), len(all))
	for _, first := range all {
		require.True(t, first < from || slices.Contains(late, first), "page %d", first)
	}
	visits := 0
	_, err = pagewalk.Leaves(r, m, 0, func(pagewalk.Leaf) bool { visits++; return false })
	require.NoError(t, err)
	require.Equal(t, 1, visits)
	fields(data[int64(m.Root)*m.PageSize:]).set16(8, freelist)
	_, err = pagewalk.Leaves(r, m, 0, func(pagewalk.Leaf) bool { return true })
	require.ErrorAs(t, err, new(pagewalk.Problem))
}

// A page that reads as zeroes may be so only in the page cache, after a failed sync.
func TestEraseWritesPagesThatReadAsZeroes(t *testing.T) {
	t.Parallel()
	data, _ := half(t)
	f := &fakeFile{data: bytes.Clone(data), synced: data}
	m, err := pagewalk.ReadMeta(f, math.MaxUint64)
	require.NoError(t, err)
	for range 2 {
		f.crashes = nil
		_, err = pagewalk.Erase(f, m, 0, 1)
		require.NoError(t, err)
		require.NotEmpty(t, f.crashes, "nothing was written")
	}
}
