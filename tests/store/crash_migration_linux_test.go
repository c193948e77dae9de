package store_test

import (
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// format2Runs is a store of file format 2 that was closed after 300 calls of Create, with 700-byte
// values and 128 KiB segments.
const format2Runs = "testdata/runs-v2.db"

// TestTortureMigration cuts the power while the stores of formats 1 and 2 are converted.
func TestTortureMigration(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, format := range map[string]int{
		"../upgrade/testdata/eda1c37/killed.db": 1, "../upgrade/testdata/ad5e184/killed.db": 2, format2Runs: 2,
	} {
		for first, logAfter := range map[string]int{"a write": 0, "a new journal": -1} {
			t.Run(name+" by "+first, func(t *testing.T) {
				t.Parallel()
				old := readDisk(t, stored.Unpack(t, name))
				torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) { crashMigration(t, old, format, logAfter, random) })
			})
		}
	}
}

func crashMigration(t *testing.T, old diskImage, format, logAfter int, random *rand.Rand) {
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	config := func(readOnly bool) idem.BoltConfig { // the clock is behind the store's time, so nothing expires
		return hook.With(idem.BoltConfig{ReadOnly: readOnly, SegmentBytes: 128 << 10},
			engine.Hooks{LogAfter: logAfter, Wall: func() time.Time { return killedOpened }})
	}
	read := func() (records map[string]idem.Record, format int) {
		s := openFault(t, path, config(true))
		records = make(map[string]idem.Record)
		for rec, err := range s.Scan(t.Context(), idem.Query{Expired: true}) {
			require.NoError(t, err)
			if rec.ExpiresAt.After(s.Now().Add(time.Hour)) {
				records[rec.Key.String()] = rec
			}
		}
		report, err := s.Check(t.Context())
		require.NoError(t, err)
		require.Empty(t, report.Findings)
		info, err := s.Info(t.Context())
		require.NoError(t, err)
		require.NoError(t, s.Close())
		return records, info.Format
	}
	write := func(c idem.BoltConfig) {
		s := openFault(t, path, c)
		if logAfter < 0 {
			require.ErrorIs(t, s.Delete(t.Context(), idem.Key{Scope: "no", ID: "record"}, 1), idem.ErrNotFound) // it begins the journal
		}
		require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error { return tx.Bucket("new").Append([]byte("v")) }))
		require.NoError(t, s.Close())
	}
	old.write(t, path)
	want, found := read()
	require.NotEmpty(t, want)
	require.Equal(t, format, found)
	require.Equal(t, old, readDisk(t, path), "a reader converts nothing")

	log, recorded := recordDisk(t, path, config(false))
	write(recorded)
	inFile(t, path, func(tx *bolt.Tx) error {
		require.Equal(t, []byte{0, 0, 0, 3}, tx.Bucket(bucketMeta).Get([]byte("format")), "earlier releases reject the file by this")
		return nil
	})
	moments := torture.Size(12, 4)
	log.crashes(func(c *crash) {
		if c.at < len(log.events) && random.IntN(len(log.events)) >= moments {
			return
		}
		c.image(random).write(t, path)
		got, _ := read()
		require.Equal(t, want, got, "moment %d", c.at)
		write(config(false))
		got, found = read()
		require.Equal(t, want, got, "moment %d", c.at)
		require.Equal(t, 3, found)
	})
}

// TestFormat2WithoutRunList checks that a conversion does not make the loss of the run list permanent.
func TestFormat2WithoutRunList(t *testing.T) {
	t.Parallel()
	whole := openFault(t, stored.Unpack(t, format2Runs), idem.BoltConfig{ReadOnly: true})
	require.Len(t, contents(t, whole), 300)
	for _, remove := range []func(*bolt.Tx) error{
		func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("idem.tables")) },
		func(tx *bolt.Tx) error { return tx.Bucket([]byte("idem.tables")).Delete([]byte("runs")) },
	} {
		path := stored.Unpack(t, format2Runs)
		inFile(t, path, remove)
		_, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
		require.ErrorIs(t, err, idem.ErrCorrupt)
	}
}
