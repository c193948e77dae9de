package run_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
)

// findings returns the keys that Check reports a problem of, "" where it has none.
func findings(t *testing.T, tx *bolt.Tx, table *run.Table) (keys []string) {
	t.Helper()
	require.NoError(t, table.Check(checked.Root(tx), func(key []byte, _ error) { keys = append(keys, string(key)) }))
	return keys
}

// TestCheck does one thing wrong at a time, which must be found, and nothing else.
func TestCheck(t *testing.T) {
	t.Parallel()
	db, items := open(t), map[string][]byte{}
	for i := range 100 {
		key := fmt.Sprintf("k/%03d", i)
		items[key] = value(key, 1, 1, 50)
	}
	table := write(t, db, nil, items)[0].Tables[0]
	id := binary.BigEndian.AppendUint64(nil, table.ID)
	tests := map[string]struct {
		damage func(tx *bolt.Tx, items *bolt.Bucket) error
		want   []string
	}{
		"nothing":          {func(*bolt.Tx, *bolt.Bucket) error { return nil }, nil},
		"a missing item":   {func(_ *bolt.Tx, b *bolt.Bucket) error { return b.Delete([]byte("k/050")) }, []string{""}},
		"an item too many": {func(_ *bolt.Tx, b *bolt.Bucket) error { return b.Put([]byte("k/05x"), value("k/05x", 1, 1, 50)) }, []string{"k/05x", ""}},
		"a damaged value":  {func(_ *bolt.Tx, b *bolt.Bucket) error { return b.Put([]byte("k/050"), items["k/051"]) }, []string{"k/050"}},
		"a damaged filter": {func(tx *bolt.Tx, _ *bolt.Bucket) error { return tx.Bucket([]byte("idem.filters")).Put(id, id) }, []string{""}},
	}
	for name, tt := range tests {
		db := open(t)
		table := write(t, db, nil, items)[0].Tables[0]
		require.NoError(t, db.Update(func(tx *bolt.Tx) error { return tt.damage(tx, tx.Bucket([]byte("idem.runs")).Bucket(id)) }))
		require.NoError(t, db.View(func(tx *bolt.Tx) error {
			require.Equal(t, tt.want, findings(t, tx, table), name)
			return nil
		}))
	}
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		for _, wrong := range []func(by int){
			func(by int) { table.Items += by },
			func(by int) { table.Bytes += int64(by) },
			func(by int) { table.First = "k/000"[:4+(by+1)/2] },
			func(by int) { table.Last = "k/099"[:4+(by+1)/2] },
		} {
			wrong(-1)
			require.Contains(t, findings(t, tx, table), "", "it is not what is on the books")
			wrong(1)
		}
		require.Empty(t, findings(t, tx, table))
		return nil
	}))

	content, err := os.ReadFile(db.Path())
	require.NoError(t, err)
	file, err := os.OpenFile(db.Path(), os.O_RDWR, 0)
	require.NoError(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte("k/950"), int64(bytes.Index(content, append([]byte("k/050"), items["k/050"]...)))) // which the map shows at once
	require.NoError(t, err)
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		require.Equal(t, []string{"", ""}, findings(t, tx, table), "the leaf, and the totals without it")
		return nil
	}))
}

// TestExpired: how much of a run has run out is known in eighths of its tables, and whether anything has, exactly.
func TestExpired(t *testing.T) {
	t.Parallel()
	r := &run.Run{Tables: []*run.Table{
		{Bytes: 80, Ends: [9]int64{3, 4, 5, 6, 7, 8, 9, 10, 11}},
		{Bytes: 800, Ends: [9]int64{7, 7, 7, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64}},
	}}
	for now, want := range map[int64]int64{2: 0, 3: 0, 4: 10, 6: 30, 7: 240, 11: 280, 12: 280} {
		require.Equal(t, want, r.Expired(now), "at %d", now)
		require.Equal(t, now >= 3, r.HasExpired(now), "at %d", now)
	}
}

// TestEnds: a table knows when its items run out, in whatever order they were added.
func TestEnds(t *testing.T) {
	t.Parallel()
	db, items := open(t), map[string][]byte{}
	for i := range 80 {
		key := fmt.Sprintf("k/%03d", i)
		items[key] = value(key, 1, int64(80-i), 1)
	}
	table := write(t, db, nil, items)[0].Tables[0]
	require.Equal(t, [9]int64{1, 10, 20, 30, 40, 50, 60, 70, 80}, table.Ends)
}

func TestEndsBefore(t *testing.T) {
	t.Parallel()
	r := &run.Run{Tables: []*run.Table{{First: "a", Last: "c"}, {First: "d", Last: "m"}}}
	require.True(t, r.EndsBefore(run.Set{{After: "m"}, {After: "n"}}))
	require.False(t, r.EndsBefore(run.Set{{After: "m"}, {After: "l"}}))
	require.False(t, r.EndsBefore(run.Set{{}}))
	require.False(t, (&run.Run{}).EndsBefore(nil), "it has nothing")
}
