package engine

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/writer"
)

type finding struct {
	area recovery.Area
	key  string
}

func checkAll(t *testing.T, db *DB) (c recovery.Checked, found []finding) {
	t.Helper()
	c, err := db.Check(t.Context(), recovery.Checker{
		Report: func(area recovery.Area, key []byte, _ error) { found = append(found, finding{area, string(key)}) },
		Item:   func(key, value []byte) error { return db.w.CheckValue(key, value) },
	})
	require.NoError(t, err)
	return c, found
}

// TestCheckFinds does one thing wrong at a time, which Check must find, and nothing else.
func TestCheckFinds(t *testing.T) {
	t.Parallel()
	const key = "k00010"
	items := func(tx *bolt.Tx, w where) *bolt.Bucket {
		if w == inTree {
			return tx.Bucket(format.BucketTree)
		}
		table, _ := tx.Bucket([]byte("idem.runs")).Cursor().First()
		return tx.Bucket([]byte("idem.runs")).Bucket(table)
	}
	tests := map[string]struct {
		where  where
		damage func(items *bolt.Bucket, tx *format.Tx) error
		want   []finding
	}{
		"nothing": {inTree, func(*bolt.Bucket, *format.Tx) error { return nil }, nil},
		"a version that was never given": {inTree, func(items *bolt.Bucket, tx *format.Tx) error {
			value := append([]byte{}, items.Get([]byte(key))...)
			item.Stamp([]byte(key), value, tx.State.Version+1, item.Expires(value))
			return items.Put([]byte(key), value)
		}, []finding{{recovery.AreaTotals, key}}},
		"an item that would never expire": {inTree, func(items *bolt.Bucket, tx *format.Tx) error {
			return tx.Tree.Expiry.Delete(format.Due{At: item.Expires(items.Get([]byte(key))), Key: []byte(key)}.Encode())
		}, []finding{{recovery.AreaIndex, key}}},
		"an entry without an item": {inTree, func(_ *bolt.Bucket, tx *format.Tx) error {
			return tx.Tree.Expiry.Put(format.Due{At: 1, Key: []byte("gone")}.Encode(), nil)
		}, []finding{{recovery.AreaIndex, "gone"}}},
		"an entry of another time": {inTree, func(_ *bolt.Bucket, tx *format.Tx) error {
			return tx.Tree.Expiry.Put(format.Due{At: 1, Key: []byte(key)}.Encode(), nil)
		}, []finding{{recovery.AreaIndex, key}}},
		"an entry without a time": {inTree, func(_ *bolt.Bucket, tx *format.Tx) error {
			return tx.Tree.Expiry.Put([]byte("short"), nil)
		}, []finding{{recovery.AreaIndex, ""}}},
		"a wrong total": {inTree, func(_ *bolt.Bucket, tx *format.Tx) error { tx.State.Bytes++; return nil }, []finding{{recovery.AreaTotals, ""}}},
		"a damaged item": {inTree, func(items *bolt.Bucket, _ *format.Tx) error {
			value := append([]byte{}, items.Get([]byte(key))...)
			value[len(value)-1]++
			return items.Put([]byte(key), value)
		}, []finding{{recovery.AreaItems, key}}},
		"a damaged item of a run": {inRun, func(items *bolt.Bucket, _ *format.Tx) error {
			value := append([]byte{}, items.Get([]byte(key))...)
			value[len(value)-1]++
			return items.Put([]byte(key), value)
		}, []finding{{recovery.AreaItems, key}, {recovery.AreaRuns, key}}},
		"an item missing from a run": {inRun, func(items *bolt.Bucket, _ *format.Tx) error {
			return items.Delete([]byte(key))
		}, []finding{{recovery.AreaRuns, ""}}},
		"an item that the filter excludes": {inRun, func(items *bolt.Bucket, _ *format.Tx) error {
			value := append([]byte{}, items.Get([]byte(key))...)
			item.Stamp([]byte(key+"x"), value, item.Version(value), item.Expires(value))
			return items.Put([]byte(key+"x"), value)
		}, []finding{{recovery.AreaRuns, key + "x"}}},
		"a damaged filter": {inRun, func(_ *bolt.Bucket, tx *format.Tx) error {
			filters := tx.Raw.Bucket([]byte("idem.filters"))
			table, _ := filters.Cursor().First()
			return filters.Put(table, []byte("no filter"))
		}, []finding{{recovery.AreaRuns, ""}}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Hooks: tt.where.hooks()})
			require.NoError(t, err)
			tt.where.fill(t, db, 20, time.Now().Add(time.Hour))
			require.NoError(t, db.w.Update(writer.Bulk, func(tx *format.Tx) error { return tt.damage(items(tx.Raw, tt.where), tx) }, nil))
			_, found := checkAll(t, db)
			require.Equal(t, tt.want, found)
			require.NoError(t, db.Close())
		})
	}
}

// TestCheckOfDamagedPages: with the pages themselves damaged, what could still be read would tell nothing.
func TestCheckOfDamagedPages(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: inTree.hooks()})
	require.NoError(t, err)
	inTree.fill(t, db, 20, time.Now().Add(time.Hour))
	c, found := checkAll(t, db)
	require.Empty(t, found)
	require.Positive(t, c.Pages)
	require.Equal(t, 20, c.IndexEntries)

	var page int64
	require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error { page = int64(tx.Bucket(format.BucketTree).Root()); return nil }))
	raw, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	_, err = raw.WriteAt([]byte{0xAA}, page*int64(os.Getpagesize()))
	require.NoError(t, err)
	require.NoError(t, raw.Close())
	c, found = checkAll(t, db)
	require.Equal(t, []finding{{recovery.AreaPages, ""}}, found[:1])
	require.Zero(t, c.IndexEntries)
	require.NoError(t, db.Close())
}
