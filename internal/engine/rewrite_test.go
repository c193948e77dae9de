package engine

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/writer"
)

const usedItems = 60

// usedFile returns a store with a run, and with enough statistics to give each kind its own page.
func usedFile(t *testing.T) (content, secret []byte) {
	t.Helper()
	path, c := filepath.Join(t.TempDir(), "idem.db"), &counter{}
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Counter: c, Hooks: inRun.hooks()})
	require.NoError(t, err)
	for i := range usedItems {
		key := fmt.Sprint("k", i)
		c.take = format.Counts{Keys: map[string][]byte{fmt.Sprint("k", i-1): []byte("note")}, Hours: map[int64]format.HourCounts{int64(i): []byte("hour")}}
		_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(50, 7), Expires: time.Now().Add(time.Duration(i+1) * time.Hour), If: Absent()})
		require.NoError(t, err)
	}
	require.NoError(t, db.Flush(t.Context()))
	require.NoError(t, db.Close())
	content, err = os.ReadFile(path)
	require.NoError(t, err)
	return content, db.w.About.Secret
}

// corruptFile writes a copy of a file in which the page with the first entry of each bucket is changed.
func corruptFile(t *testing.T, content []byte, change func(page, key, value []byte), buckets ...string) (path string) {
	t.Helper()
	path, content = filepath.Join(t.TempDir(), "idem.db"), bytes.Clone(content)
	meta, err := pagewalk.ReadMeta(bytes.NewReader(content), 1<<62)
	require.NoError(t, err)
	for _, name := range buckets {
		b, err := pagewalk.Mapped(content, meta).Root().Bucket([]byte(name))
		require.NoError(t, err)
		it, err := b.Cursor(nil).Next()
		require.NoError(t, err)
		if name == "idem.meta" {
			it, err = b.Get(format.KeyEntries, nil)
			require.NoError(t, err)
		}
		change(content[int64(it.Page)*meta.PageSize:][:meta.PageSize], it.Key, it.Value)
	}
	require.NoError(t, os.WriteFile(path, content, 0o600))
	return path
}

func flipValue(_, _, value []byte) { value[len(value)/2] ^= 1 }

func TestRedundantValuesAreRepaired(t *testing.T) {
	t.Parallel()
	content, secret := usedFile(t)
	changes := map[string]func(page, key, value []byte){
		"value": flipValue,
		"key":   func(_, key, _ []byte) { key[len(key)-1] ^= 0x40 },
		"page":  func(page, _, _ []byte) { clear(page) },
	}
	for bucket, atOpen := range map[string]bool{
		"idem.meta": true, "idem.meta.copy": true, "idem.tables": true, "idem.tables.copy": true, "idem.census": true,
		"idem.notes": false, "idem.history": false,
	} {
		for what, change := range changes {
			if what == "page" && (bucket == "idem.meta" || bucket == "idem.tables" || os.Getpagesize() > 4096) {
				continue // the bucket is within the root page, whose loss needs recovery.Salvage
			}
			t.Run(bucket+"/"+what, func(t *testing.T) {
				t.Parallel()
				path := corruptFile(t, content, change, bucket)
				for _, readOnly := range []bool{true, false} {
					db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Counter: &counter{}, ReadOnly: readOnly})
					require.NoError(t, err)
					require.Equal(t, secret, db.w.About.Secret)
					requireUsed(t, db)
					require.Equal(t, atOpen, db.holder.(*thisProcess).tolerated != nil)
					if readOnly && what == "value" { // a snapshot rejects every corrupt page
						backup, err := db.Snapshot(t.Context())
						require.NoError(t, err)
						require.NoError(t, backup.Close())
					} else if !readOnly && !atOpen {
						require.NoError(t, db.w.Repair(t.Context()))
					}
					_, found := checkAll(t, db)
					require.Equal(t, readOnly, len(found) > 0, "%v", found)
					requireUsed(t, db)
					require.NoError(t, db.Close())
				}
			})
		}
	}
}

func requireUsed(t *testing.T, db *DB) {
	t.Helper()
	require.EqualValues(t, usedItems, db.w.Totals().Items)
	for i := range usedItems {
		require.NoError(t, db.Get(t.Context(), fmt.Append(nil, "k", i), func(value, note []byte) error {
			require.NotNil(t, value)
			require.Contains(t, []string{"", "note"}, string(note))
			return nil
		}))
	}
	require.NoError(t, db.Reader().HourCounts(t.Context(), func(hour int64, sum []byte) error {
		require.Less(t, hour, int64(usedItems))
		require.Equal(t, "hour", string(sum))
		return nil
	}))
}

func TestBothCopiesCorrupt(t *testing.T) {
	t.Parallel()
	content, _ := usedFile(t)
	for _, bucket := range []string{"idem.meta", "idem.tables"} {
		_, err := Open(t.Context(), corruptFile(t, content, flipValue, bucket, bucket+".copy"), Config{SegmentBytes: 1 << 20})
		require.ErrorIs(t, err, storage.ErrCorrupt, bucket)
	}
}

// TestAbsenceIsNoEvidence removes entries and buckets. One copy is enough, and without any the store must not open as empty.
func TestAbsenceIsNoEvidence(t *testing.T) {
	t.Parallel()
	content, _ := usedFile(t)
	for name, remove := range map[string]func(tx *bolt.Tx, bucket []byte) error{
		"bucket": (*bolt.Tx).DeleteBucket,
		"list":   func(tx *bolt.Tx, bucket []byte) error { return tx.Bucket(bucket).Delete([]byte("runs")) },
		"descriptor": func(tx *bolt.Tx, bucket []byte) error {
			key, _ := tx.Bucket(bucket).Cursor().First()
			return tx.Bucket(bucket).Delete(key)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := corruptFile(t, content, nil)
			without := func(buckets ...string) (*DB, error) {
				file, err := bolt.Open(path, 0o600, nil)
				require.NoError(t, err)
				for _, bucket := range buckets {
					require.NoError(t, file.Update(func(tx *bolt.Tx) error { return remove(tx, []byte(bucket)) }))
				}
				require.NoError(t, file.Close())
				return Open(t.Context(), path, Config{SegmentBytes: 1 << 20})
			}
			for _, bucket := range []string{"idem.tables", "idem.tables.copy"} {
				db, err := without(bucket)
				require.NoError(t, err)
				requireUsed(t, db)
				require.NoError(t, db.w.Update(writer.Ordinary, func(tx *format.Tx) error {
					id, err := run.NewID(tx.Raw)
					require.Greater(t, id, db.w.Current().Runs[0].Tables[0].ID)
					return err
				}, nil))
				require.NoError(t, db.Close())
			}
			_, err := without("idem.tables", "idem.tables.copy")
			require.ErrorIs(t, err, storage.ErrCorrupt)
		})
	}
}
