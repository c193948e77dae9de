package run_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/testkit/torture"
)

func open(t testing.TB) *bolt.DB {
	t.Helper()
	db, err := bolt.Open(filepath.Join(t.TempDir(), "run.db"), 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func value(key string, version uint64, expires int64, size int) []byte {
	v := make([]byte, item.HeadBytes+size)
	v[0] = 1
	item.Stamp([]byte(key), v, version, expires)
	return v
}

// write makes one run of the items, and puts it before those in s.
func write(t testing.TB, db *bolt.DB, s run.Set, items map[string][]byte) run.Set {
	t.Helper()
	keys := slices.Sorted(maps.Keys(items))
	r := &run.Run{}
	for len(keys) > 0 || r.ID == 0 {
		require.NoError(t, db.Update(func(tx *bolt.Tx) (err error) {
			if r.ID == 0 {
				if r.ID, err = run.NewID(tx); err != nil {
					return err
				}
			}
			w, err := run.NewWriter(tx, r.ID)
			if err != nil {
				return err
			}
			for ; len(keys) > 0 && !w.Full(); keys = keys[1:] {
				if err := w.Add([]byte(keys[0]), items[keys[0]], false); err != nil {
					return err
				}
			}
			table, err := w.Close()
			r.Tables = append(r.Tables, table)
			return err
		}))
	}
	s = append(run.Set{r}, s...)
	require.NoError(t, db.Update(s.Save))
	return s
}

// TestModel compares sets of random runs with a map, before and after they are loaded again.
func TestModel(t *testing.T) {
	t.Parallel()
	for seed := range torture.Size[uint64](20, 3) {
		random := rand.New(rand.NewPCG(seed, 2))
		db, model := open(t), map[string][]byte{}
		var s run.Set
		version := uint64(0)
		for range 1 + random.IntN(6) {
			items := map[string][]byte{}
			for range 1 + random.IntN(6000) {
				version++
				key := fmt.Sprintf("k/%05d", random.IntN(20000))
				if random.IntN(5) == 0 {
					items[key] = item.Removal([]byte(key), version, 1)
				} else {
					items[key] = value(key, version, int64(version), random.IntN(600))
				}
			}
			s = write(t, db, s, items)
			maps.Copy(model, items)
		}
		require.NoError(t, db.View(func(tx *bolt.Tx) error {
			loaded, err := run.Load(checked.Root(tx))
			require.NoError(t, err)
			require.Empty(t, run.Unfinished(checked.Root(tx), loaded))
			for _, s := range []run.Set{s, loaded} {
				let := 0
				for i := range 20000 {
					key := fmt.Appendf(nil, "k/%05d", i)
					got, err := s.Find(checked.Root(tx), key)
					require.NoError(t, err)
					require.Equal(t, model[string(key)], got)
					if may := s.MayHold(key); got != nil {
						require.True(t, may)
					} else if may {
						let++
					}
				}
				require.Less(t, let, 20000*len(s)*2/100, "the filters let too much through")
				from := []byte(fmt.Sprintf("k/%05d", random.IntN(20000)))
				sources := make([]run.Source, len(s))
				for i, r := range s {
					sources[i] = r.Cursor(checked.Root(tx), from)
				}
				m := run.NewMerge(sources...)
				for _, key := range slices.Sorted(maps.Keys(model)) {
					if key >= string(from) {
						k, v := m.Next()
						require.Equal(t, key, string(k))
						require.Equal(t, model[key], v)
					}
				}
				k, _ := m.Next()
				require.Nil(t, k)
				require.NoError(t, m.Err())
			}
			return nil
		}))
	}
}

// TestAfter: what has been merged into another run does not count, and a table that is gone is
// not taken for one without the key.
func TestAfter(t *testing.T) {
	t.Parallel()
	db := open(t)
	items := map[string][]byte{}
	for i := range 10000 {
		key := fmt.Sprintf("k/%05d", i)
		items[key] = value(key, uint64(i+1), int64(1000*i), 100)
	}
	s := write(t, db, nil, items)
	r := s[0]
	require.Greater(t, len(r.Tables), 2)
	require.EqualValues(t, 10000*(7+item.HeadBytes+100), r.Bytes())
	first := r.Tables[0]
	require.EqualValues(t, 1000*(first.Items-1), first.Ends[8])
	require.InDelta(t, 1000*first.Items/2, first.Ends[4], 1000)
	half := run.Set{{ID: r.ID, After: "k/00100", Tables: r.Tables}}
	require.False(t, half.MayHold([]byte("k/00100")))
	require.True(t, half.MayHold([]byte("k/00101")))
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		for _, from := range []string{"", "k/00100", "k/00101"} {
			k, _ := half[0].Cursor(checked.Root(tx), []byte(from)).Next()
			require.Equal(t, "k/00101", string(k), "from %q", from)
		}
		return nil
	}))
	moved := run.Set{{ID: r.ID, After: first.Last, Tables: r.Tables[1:]}}
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		if _, err := first.Drop(tx); err != nil {
			return err
		}
		return moved.Save(tx)
	}))
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		loaded, err := run.Load(checked.Root(tx))
		require.NoError(t, err)
		require.Len(t, loaded[0].Tables, len(r.Tables)-1)
		require.Equal(t, first.Last, loaded[0].After)
		for _, s := range []run.Set{moved, loaded} {
			require.False(t, s.MayHold([]byte(first.Last)))
			got, err := s.Find(checked.Root(tx), []byte(first.Last))
			require.NoError(t, err)
			require.Nil(t, got)
			for from, want := range map[string]string{"": r.Tables[1].First, first.Last: r.Tables[1].First, r.Tables[1].Last: r.Tables[1].Last} {
				k, _ := s[0].Cursor(checked.Root(tx), []byte(from)).Next()
				require.Equal(t, want, string(k), "from %q", from)
			}
		}
		_, err = s.Find(checked.Root(tx), []byte(first.First))
		require.ErrorIs(t, err, run.ErrGone)
		c := r.Cursor(checked.Root(tx), nil)
		k, _ := c.Next()
		require.Nil(t, k)
		require.ErrorIs(t, c.Err(), run.ErrGone)
		m := run.NewMerge(moved[0].Cursor(checked.Root(tx), nil), c)
		k, _ = m.Next()
		require.Nil(t, k)
		require.ErrorIs(t, m.Err(), run.ErrGone)
		return nil
	}))
}

// TestUnfinished: tables whose run was never saved can be found and dropped.
func TestUnfinished(t *testing.T) {
	t.Parallel()
	db := open(t)
	s := write(t, db, nil, map[string][]byte{"k": value("k", 1, 1, 1)})
	write(t, db, nil, map[string][]byte{"l": value("l", 2, 1, 1)})
	require.NoError(t, db.Update(s.Save)) // as if the second had not been
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		left := run.Unfinished(checked.Root(tx), s)
		require.Len(t, left, 1)
		require.Equal(t, "l", left[0].First)
		_, dropErr := left[0].Drop(tx)
		return dropErr
	}))
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		require.Empty(t, run.Unfinished(checked.Root(tx), s))
		return nil
	}))
}

func BenchmarkFind(b *testing.B) {
	db, items := open(b), map[string][]byte{}
	var keys [][]byte
	for i := range 100000 {
		key := fmt.Sprintf("bench/%036d", i*7919)
		items[key] = value(key, 1, 1, 450)
		keys = append(keys, []byte(key))
	}
	s := write(b, db, nil, items)
	for _, bb := range []struct {
		name string
		key  func(i int) []byte
	}{
		{"present", func(i int) []byte { return keys[i%len(keys)] }},
		{"absent", func(i int) []byte { k := bytes.Clone(keys[i%len(keys)]); k[len(k)-1] = 'x'; return k }},
	} {
		b.Run(bb.name, func(b *testing.B) {
			i := 0
			for b.Loop() {
				i += 31337
				key := bb.key(i)
				if !s.MayHold(key) {
					continue
				}
				if err := db.View(func(tx *bolt.Tx) error { _, err := s.Find(checked.Root(tx), key); return err }); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
