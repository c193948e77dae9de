package checked_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// These tests and TestTransactionsKeepTheirHeader cover the behaviour that this package needs and bbolt does not document.

var outer, victim = []byte("outer"), []byte("victim")

// filled returns a file with a bucket victim of several pages at the top, and another within outer.
func filled(t *testing.T) (*bolt.DB, *os.File) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, errors.Join(db.Close(), file.Close())) })
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		within, err := tx.CreateBucket(outer)
		require.NoError(t, err)
		for _, parent := range []*bolt.Bucket{checked.Top(tx).Raw, within} {
			b, err := parent.CreateBucket(victim)
			require.NoError(t, err)
			for i := range 100 {
				require.NoError(t, b.Put(fmt.Appendf(nil, "%03d", i), bytes.Repeat([]byte{byte(i)}, os.Getpagesize()/10)))
			}
		}
		return nil
	}))
	return db, file
}

// MoveBucket reads no page of the bucket that it moves, and a commit ignores what was moved into a deleted bucket.
func TestAbandonNeitherReadsNorFreesPages(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		parent  func(*bolt.Tx) *checked.Bucket
		abandon func(*bolt.Tx) error
		left    []string
	}{
		"top-level": {checked.Top, func(tx *bolt.Tx) error { _, err := checked.Replace(tx, victim); return err }, []string{"outer", "victim"}},
		"nested": {
			func(tx *bolt.Tx) *checked.Bucket { return checked.Open(tx, outer) },
			func(tx *bolt.Tx) error {
				_, err := checked.Open(tx, outer).Discard(victim, nil, nil)
				return err
			}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, file := filled(t)
			pages := make(map[uint64]bool)
			require.NoError(t, db.View(func(tx *bolt.Tx) error {
				b := c.parent(tx).Bucket(victim).Committed
				pages[b.Page()] = true
				b.Walk(nil, func(it pagewalk.Item) bool { pages[it.Page] = true; return true }, nil)
				return nil
			}))
			require.Greater(t, len(pages), 2)
			for id := range pages { // bbolt panics on each of them
				_, err := file.WriteAt(bytes.Repeat([]byte{0xff}, os.Getpagesize()), int64(id)*int64(os.Getpagesize()))
				require.NoError(t, err)
			}
			require.NoError(t, db.Update(c.abandon))
			require.NoError(t, db.View(func(tx *bolt.Tx) error {
				var left []string
				require.NoError(t, c.parent(tx).Raw.ForEach(func(name, _ []byte) error { left = append(left, string(name)); return nil }))
				require.Equal(t, c.left, left)

				meta := checked.Meta(tx)
				unreached, sound := pagewalk.Unreached(file, meta)
				require.True(t, sound)
				leaked, stored := make(map[uint64]bool), pagewalk.Read(file, meta)
				for _, id := range unreached {
					if !stored.IsFree(id) {
						leaked[id] = true
					}
				}
				require.Equal(t, pages, leaked)
				return nil
			}))
		})
	}
}

// Info().Data is the memory map, which covers Size and moves only in a commit. A writer changes no page of it before then.
func TestPagesAreThoseOfTheLastCommit(t *testing.T) {
	t.Parallel()
	db, file := filled(t)
	for round := range byte(5) { // each outgrows the map
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			stored, err := pagewalk.ReadMeta(file, math.MaxUint64)
			require.NoError(t, err)
			require.Equal(t, int64(stored.Pages)*stored.PageSize, tx.Size())
			mapped, b := db.Info().Data, checked.Open(tx, victim)
			want := bytes.Clone(b.Get([]byte("000")))
			require.NoError(t, b.Put([]byte("000"), bytes.Repeat([]byte{round + 1}, int(tx.Size()))))

			require.Equal(t, mapped, db.Info().Data)
			got, err := checked.Open(tx, victim).Committed.Get([]byte("000"), nil)
			require.NoError(t, err)
			require.True(t, bytes.Equal(want, got.Value))
			return nil
		}))
	}
}

// A transaction's cursor belongs to the root bucket, and a bucket that the transaction has created has no root page yet.
func TestReplacedBucketHasNoCommittedPages(t *testing.T) {
	t.Parallel()
	db, _ := filled(t)
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		require.EqualValues(t, checked.Meta(tx).Root, checked.Top(tx).Raw.Root())
		require.True(t, checked.Open(tx, victim).Committed.Exists())
		_, err := checked.Empty(tx, victim)
		require.False(t, checked.Open(tx, victim).Committed.Exists())
		return err
	}))
}
