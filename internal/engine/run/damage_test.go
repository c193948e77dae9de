package run_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// TestDamagedKey flips every bit of some keys in turn: none is ever taken for absent.
func TestDamagedKey(t *testing.T) {
	t.Parallel()
	db, items := open(t), map[string][]byte{}
	for i := range 500 {
		key := fmt.Sprintf("k/%03d", i)
		items[key] = value(key, 1, 1, 50)
	}
	s := write(t, db, nil, items)
	file, err := os.OpenFile(db.Path(), os.O_RDWR, 0)
	require.NoError(t, err)
	defer file.Close()
	content, err := os.ReadFile(db.Path())
	require.NoError(t, err)
	for _, lost := range []string{"k/000", "k/001", "k/037", "k/250", "k/251", "k/498", "k/499"} {
		at := bytes.Index(content, append([]byte(lost), items[lost]...))
		require.Positive(t, at)
		for bit := range 8 * len(lost) {
			damaged := []byte(lost)
			damaged[bit/8] ^= 1 << (bit % 8)
			_, err := file.WriteAt(damaged, int64(at)) // which the map shows at once
			require.NoError(t, err)
			require.NoError(t, db.View(func(tx *bolt.Tx) error {
				_, err := s.Find(checked.Root(tx), []byte(lost))
				require.ErrorIs(t, err, storage.ErrCorrupt, "%q", damaged)
				return nil
			}))
		}
		_, err := file.WriteAt([]byte(lost), int64(at))
		require.NoError(t, err)
	}
}

// TestDamagedNotes damages a filter, each byte in turn: it lets everything through then.
func TestDamagedNotes(t *testing.T) {
	t.Parallel()
	db := open(t)
	s := write(t, db, nil, map[string][]byte{"k": value("k", 1, 1, 1)})
	id := binary.BigEndian.AppendUint64(nil, s[0].Tables[0].ID)
	// load loads the runs with one byte of a note changed, or with all behind it cut off, and looks for the key.
	load := func(tx *bolt.Tx, bucket string, key []byte, at int, cut bool) (found []byte, err error) {
		b := tx.Bucket([]byte(bucket))
		whole := bytes.Clone(b.Get(key))
		damaged := bytes.Clone(whole)
		if damaged[at] ^= 1; cut {
			damaged = damaged[:at]
		}
		require.NoError(t, b.Put(key, damaged))
		defer func() { require.NoError(t, b.Put(key, whole)) }()
		s, err := run.Load(checked.Root(tx))
		if err != nil {
			return nil, err
		}
		return s.Find(checked.Root(tx), []byte("k"))
	}
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		for _, cut := range []bool{false, true} {
			for at := range len(tx.Bucket([]byte("idem.filters")).Get(id)) {
				found, err := load(tx, "idem.filters", id, at, cut)
				require.NoError(t, err)
				require.NotNil(t, found, "byte %d", at)
			}
		}
		_, err := run.Load(checked.Root(tx))
		return err
	}))
}

// TestFilterFormat: filters are in files, so what they say of a key must never change.
func TestFilterFormat(t *testing.T) {
	t.Parallel()
	db, items := open(t), map[string][]byte{}
	for n := range 40 {
		key := strings.Repeat("k", n+1)
		items[key] = value(key, 1, 1, 1)
	}
	s := write(t, db, nil, items)
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		stored := tx.Bucket([]byte("idem.filters")).Get(binary.BigEndian.AppendUint64(nil, s[0].Tables[0].ID))
		require.Len(t, stored, 8+64)
		require.Equal(t, "d55ffabc", hex.EncodeToString(stored[:4]))
		return nil
	}))
}

// TestOverlap gives a run a table whose keys are among those of another: a search by key would find one of the two.
// Save rejects that list, and any other that would not load.
func TestOverlap(t *testing.T) {
	t.Parallel()
	db := open(t)
	s := write(t, db, nil, map[string][]byte{"a": value("a", 1, 1, 1), "m": value("m", 1, 1, 1)})
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		w, err := run.NewWriter(tx, s[0].ID)
		require.NoError(t, err)
		require.NoError(t, w.Add([]byte("m"), value("m", 2, 1, 1), false))
		table, err := w.Close()
		require.NoError(t, err)
		s[0].Tables = append(s[0].Tables, table)
		require.ErrorContains(t, s.Save(tx), "overlap")
		require.ErrorContains(t, s.SaveStep(tx), "overlap")
		s[0].Tables = s[0].Tables[1:]
		require.NoError(t, s.Save(tx), "a table of the same transaction")
		_, dropErr := table.Drop(tx)
		require.NoError(t, dropErr)
		require.ErrorIs(t, s.Save(tx), storage.ErrCorrupt, "a dropped table")
		return run.Set{}.Save(tx)
	}))
}
