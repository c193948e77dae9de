package engine

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/txn"
	"github.com/idembolt/idem/internal/engine/writer"
)

// TestBucketWithinBucket: a caller's file may have buckets that no transaction makes. They are passed over, and are no conflict.
func TestBucketWithinBucket(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	require.NoError(t, db.w.Update(writer.Ordinary, func(tx *format.Tx) error {
		b, err := tx.Raw.CreateBucket([]byte("theirs"))
		require.NoError(t, err)
		_, err = b.CreateBucket([]byte("b"))
		require.NoError(t, err)
		require.NoError(t, b.Put([]byte("a"), nil))
		return b.Put([]byte("c"), nil)
	}, nil))
	runs := 0
	_, err = db.Update(t.Context(), func(tx *txn.Tx) error {
		runs++
		var keys []string
		for p, err := range tx.Range("theirs", nil, []byte("c")) {
			require.NoError(t, err)
			keys = append(keys, string(p.Key))
		}
		require.Equal(t, []string{"a", "c"}, keys)
		_, err := db.Update(t.Context(), func(other *txn.Tx) error { return other.Put("theirs", []byte("d"), nil) })
		require.NoError(t, err)
		return tx.Put("theirs", []byte("e"), nil)
	})
	require.NoError(t, err)
	require.Equal(t, 1, runs, "what was read is as it was")
	_, err = db.Update(t.Context(), func(tx *txn.Tx) error { return tx.Put("theirs", []byte("b"), nil) })
	require.ErrorContains(t, err, "is a bucket")
	require.NoError(t, db.Close())
}

// TestConflictBesideWrites has an item change that a transaction has read, among many that it has only written.
func TestConflictBesideWrites(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	expires, runs := time.Now().Add(time.Hour), 0
	_, err = db.Update(t.Context(), func(tx *txn.Tx) error {
		runs++
		value, err := tx.Item(t.Context(), []byte("read"))
		require.NoError(t, err)
		require.Equal(t, runs == 2, value != nil)
		if runs == 1 {
			_, _, err := db.Apply(t.Context(), Op{Key: []byte("read"), Value: testValue(30, 7), Expires: expires, If: Absent()})
			require.NoError(t, err)
		}
		for i := range 50 {
			require.NoError(t, tx.Set(fmt.Appendf(nil, "k%d", i), testValue(30, 7), expires))
		}
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, 2, runs)
	require.NoError(t, db.Close())
}

// TestTxInFullStore: a transaction may not make a full store fuller, but may put something new in the place of what it removes.
func TestTxInFullStore(t *testing.T) {
	t.Parallel()
	set := func(key string) func(*txn.Tx) error {
		return func(tx *txn.Tx) error { return tx.Set([]byte(key), testValue(30, 7), time.Now().Add(time.Hour)) }
	}
	conclude := func(key string, over uint64) func(*txn.Tx) error {
		return func(tx *txn.Tx) error {
			tx.Conclude([]byte(key), testValue(30, 7), time.Now().Add(time.Hour), over, false)
			return nil
		}
	}
	remove := func(tx *txn.Tx) error { return tx.Remove([]byte("k00000")) }
	tests := map[string]struct {
		steps []func(*txn.Tx) error
		want  error
	}{
		"a new item":                    {[]func(*txn.Tx) error{set("new")}, storage.ErrFull},
		"a new one at the end":          {[]func(*txn.Tx) error{conclude("new", 0)}, storage.ErrFull},
		"a successor":                   {[]func(*txn.Tx) error{set("k00000")}, nil},
		"a successor at the end":        {[]func(*txn.Tx) error{conclude("k00000", 1)}, nil},
		"a successor and a new one":     {[]func(*txn.Tx) error{set("k00000"), set("new")}, storage.ErrFull},
		"one for another":               {[]func(*txn.Tx) error{remove, set("new")}, nil},
		"one for another at the end":    {[]func(*txn.Tx) error{remove, conclude("new", 0)}, nil},
		"two for another":               {[]func(*txn.Tx) error{remove, set("new"), conclude("newer", 0)}, storage.ErrFull},
		"one for what was never there":  {[]func(*txn.Tx) error{func(tx *txn.Tx) error { return tx.Remove([]byte("none")) }, set("new")}, storage.ErrFull},
		"nothing but a caller's bucket": {[]func(*txn.Tx) error{func(tx *txn.Tx) error { return tx.Put("theirs", []byte("k"), nil) }}, nil},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, MaxItems: 2})
			require.NoError(t, err)
			inLog.fill(t, db, 2, time.Now().Add(time.Hour))
			_, err = db.Update(t.Context(), func(tx *txn.Tx) error {
				for _, step := range tt.steps {
					require.NoError(t, step(tx))
				}
				return nil
			})
			require.ErrorIs(t, err, tt.want)
			require.NoError(t, db.Close())
		})
	}
}

// TestConflictInSecondBucket: that one bucket is as it was says nothing of the next one.
func TestConflictInSecondBucket(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	runs := 0
	_, err = db.Update(t.Context(), func(tx *txn.Tx) error {
		runs++
		for _, bucket := range []string{"a", "b"} {
			value, err := tx.Get(bucket, []byte("k"))
			require.NoError(t, err)
			require.Equal(t, bucket == "b" && runs == 2, value != nil)
		}
		if runs == 1 {
			_, err := db.Update(t.Context(), func(other *txn.Tx) error { return other.Put("b", []byte("k"), nil) })
			require.NoError(t, err)
		}
		return tx.Put("c", []byte("k"), nil)
	})
	require.NoError(t, err)
	require.Equal(t, 2, runs)
	require.NoError(t, db.Close())
}

// TestLongestNames: a key and a bucket's name may be as long as bbolt takes them.
func TestLongestNames(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	for _, tt := range []struct {
		bucket, key int
		want        error
	}{
		{1, bolt.MaxKeySize, nil}, {bolt.MaxKeySize, 1, nil},
		{1, bolt.MaxKeySize + 1, storage.ErrInvalidInput}, {bolt.MaxKeySize + 1, 1, storage.ErrInvalidInput},
		{1, 0, storage.ErrInvalidInput}, {0, 1, storage.ErrInvalidInput},
	} {
		_, err := db.Update(t.Context(), func(tx *txn.Tx) error { return tx.Put(strings.Repeat("b", tt.bucket), make([]byte, tt.key), nil) })
		require.ErrorIs(t, err, tt.want, "%+v", tt)
	}
	require.NoError(t, db.Close())
}
