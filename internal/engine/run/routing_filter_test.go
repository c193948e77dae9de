package run_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
)

func routedKey(run, i int) []byte { return fmt.Appendf(nil, "k%05d-%d", i, run) }

// writeRuns writes runs whose keys interleave. The last one is the newest.
func writeRuns(t *testing.T, db *bolt.DB, runs, keys int) (s run.Set) {
	t.Helper()
	for r := range runs {
		items := make(map[string][]byte)
		for i := range keys {
			key := string(routedKey(r, i))
			items[key] = value(key, 1, 1, 1)
		}
		s = write(t, db, s, items)
	}
	return s
}

// route adds at most so many tables to f, and publishes the runs.
func route(t *testing.T, db *bolt.DB, s run.Set, f *run.RoutingFilter, tables int) run.Set {
	t.Helper()
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		unrouted := slices.Collect(s.Unrouted(f))
		for _, table := range unrouted[:min(tables, len(unrouted))] {
			hashes, err := table.StoredHashes(checked.Root(tx))
			require.NoError(t, err)
			require.True(t, f.HasRoom(table))
			f.Add(table, hashes)
		}
		return nil
	}))
	s = s.RoutedBy(f)
	s.Publish()
	return s
}

func TestRoutingFilterNamesTheRunOfAKey(t *testing.T) {
	t.Parallel()
	const runs, keys = 40, 500
	db := open(t)
	s := writeRuns(t, db, runs, keys)
	s = route(t, db, s, run.NewRoutingFilter(s), runs)
	passed, detours := 0, 0
	for i := range runs * keys {
		if s.MayHold(routedKey(runs+i, i%keys)) {
			passed++
		}
		from := len(s.From(routedKey(i/keys, i%keys)))
		require.GreaterOrEqual(t, from, i/keys+1)
		detours += from - (i/keys + 1)
	}
	require.Less(t, passed, runs*keys/80, "the tables' own filters together let one in three through")
	require.Less(t, detours, runs*keys/2)
}

// A filter is replaced table by table, while lookups continue.
func TestEveryKeyIsFoundWhileAFilterIsBuilt(t *testing.T) {
	t.Parallel()
	const runs, keys = 3, 5000 // two tables each
	db := open(t)
	s := writeRuns(t, db, runs, keys)
	for range 2 {
		f := run.NewRoutingFilter(s)
		for range 2 * runs {
			s = route(t, db, s, f, 1)
			for i := range runs * keys {
				require.Greater(t, len(s.From(routedKey(i/keys, i%keys))), i/keys)
			}
		}
		require.Empty(t, slices.Collect(s.Unrouted(f)))
		require.False(t, slices.ContainsFunc(s, func(r *run.Run) bool { return !r.IsRouted() }))
	}
}

// A bulk change may continue a run, and a repair may replace one of its tables.
func TestNewTableEndsARoute(t *testing.T) {
	t.Parallel()
	db := open(t)
	s := writeRuns(t, db, 1, 100)
	next := *route(t, db, s, run.NewRoutingFilter(s), 1)[0]
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		out := &run.Appender{Tx: tx, Run: &next}
		require.NoError(t, out.Put([]byte("z"), value("z", 1, 1, 1), false))
		return out.Close()
	}))
	s = run.Set{&next}
	require.True(t, s.MayHold([]byte("z")))
	s.Publish()
	require.True(t, s.MayHold([]byte("z")))
}

func TestSkippedTableKeepsItsRunUnrouted(t *testing.T) {
	t.Parallel()
	db := open(t)
	s := writeRuns(t, db, 1, 5000)
	f := run.NewRoutingFilter(s)
	f.Skip(s[0].Tables[1])
	s = route(t, db, s, f, 2)
	require.Empty(t, slices.Collect(s.Unrouted(f)))
	require.False(t, s[0].IsRouted())
}

func TestIsEnding(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ends        [9]int64
		from, until int64
	}{
		"evenly":      {[9]int64{100, 200, 300, 400, 500, 600, 700, 800, 900}, 800, 900},
		"but a claim": {[9]int64{100, 200, 300, 400, 500, 600, 700, 800, 9000}, 800, 975},
		"together":    {[9]int64{100, 100, 100, 100, 100, 100, 100, 100, 9000}, 0, 0},
	} {
		r := &run.Run{Tables: []*run.Table{{Ends: c.ends}}}
		for now := range int64(1100) {
			require.Equal(t, c.from <= now && now < c.until, r.IsEnding(now), "%s at %d", name, now)
		}
	}
}

// Runs of many tables leave their filters in the file.
func TestFindInLargeRoutedRuns(t *testing.T) {
	t.Parallel()
	const keys, size = 90, 220 << 10 // 18 tables
	db := open(t)
	var s run.Set
	for r := range 2 {
		items := map[string][]byte{"both": value("both", uint64(r), 1, 1)}
		for i := range keys {
			items[string(routedKey(r, i))] = value(string(routedKey(r, i)), 1, 1, size)
		}
		s = write(t, db, s, items)
	}
	s = route(t, db, s, run.NewRoutingFilter(s), 2*keys)
	require.True(t, s[0].IsRouted() && s[1].IsRouted())
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		for i := range 3 * keys {
			found, err := s.Find(checked.Root(tx), routedKey(i/keys, i%keys))
			require.NoError(t, err)
			require.Equal(t, i < 2*keys, found != nil)
		}
		found, err := s.Find(checked.Root(tx), []byte("both"))
		require.Equal(t, value("both", 1, 1, 1), found)
		return err
	}))
}
