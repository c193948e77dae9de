package table_test

import (
	"context"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

// withoutColumn inserts rows with the given addresses, under the IDs 1, 2 and so on.
func withoutColumn(t *testing.T, store idem.Store, emails ...string) {
	t.Helper()
	tab := newTable(t, store)
	for i, email := range emails {
		insert(t, tab, strconv.Itoa(i+1), account{Email: email})
	}
}

// markIndexed writes the marker, for a test that counts the writes of later calls.
func markIndexed(t *testing.T, store idem.Store) {
	t.Helper()
	_, err := newTable(t, store, byEmail()).GetBy(t.Context(), "nobody")
	require.ErrorIs(t, err, idem.ErrNotFound)
}

func requireTaken(t *testing.T, tab *table.Table[account], email, by string) {
	t.Helper()
	_, err := tab.Insert(t.Context(), "new", account{Email: email})
	require.ErrorIs(t, err, table.ErrDuplicate)
	require.ErrorContains(t, err, "taken by row "+by)
}

// meteredStore counts calls, and can slow down its scans.
type meteredStore struct {
	*idem.MemoryStore
	gets, scans, creates atomic.Int64
	scanTime             time.Duration
	createLimit          int64 // 0 means no limit
}

func (s *meteredStore) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	s.gets.Add(1)
	return s.MemoryStore.Get(ctx, key)
}

func (s *meteredStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if n := s.creates.Add(1); s.createLimit > 0 && n > s.createLimit {
		return idem.Record{}, errCrashed
	}
	return s.MemoryStore.Create(ctx, rec)
}

func (s *meteredStore) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	s.scans.Add(1)
	time.Sleep(s.scanTime)
	return s.MemoryStore.Scan(ctx, q)
}

func TestEveryUseOfTheColumnIndexesFirst(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*testing.T, *table.Table[account]){
		"Insert": func(t *testing.T, tab *table.Table[account]) { requireTaken(t, tab, "a", `"1"`) },
		"Update": func(t *testing.T, tab *table.Table[account]) {
			_, err := tab.Update(t.Context(), "2", get(t, tab, "2").Version, account{Email: "a"})
			require.ErrorIs(t, err, table.ErrDuplicate)
		},
		"Import": func(t *testing.T, tab *table.Table[account]) {
			report, err := tab.Import(t.Context(), maps.All(map[string]account{"new": {Email: "a"}}))
			require.NoError(t, err)
			require.Equal(t, []table.Duplicate{{ID: "new", Column: "email", Row: "1"}}, report.Duplicates)
		},
		"GetBy": func(t *testing.T, tab *table.Table[account]) {
			row, err := tab.GetBy(t.Context(), "a")
			require.NoError(t, err)
			require.Equal(t, "1", row.ID)
		},
	} {
		t.Run(name, func(t *testing.T) {
			store := openBolt(t)
			withoutColumn(t, store, "a", "b", "")
			use(t, newTable(t, store, byEmail()))
			require.NoError(t, flawOf(store))
		})
		t.Run(name+" in a transaction that is rolled back", func(t *testing.T) {
			store := openBolt(t)
			withoutColumn(t, store, "a", "b", "")
			runs := 0
			require.ErrorIs(t, store.Update(t.Context(), func(tx *idem.Tx) error {
				runs++
				use(t, newTable(t, tx.Records(), byEmail()))
				return errCrashed
			}), errCrashed)
			require.Equal(t, 1, runs)
			require.NoError(t, flawOf(store))
		})
	}
}

func TestOldDuplicates(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]idem.Store{"memory": newMemory(), "file": openBolt(t)} {
		t.Run(name, func(t *testing.T) {
			withoutColumn(t, store, "a", "a", "a", "b")
			tab := newTable(t, store, byEmail())
			update := func(id string, a account) error {
				_, err := tab.Update(t.Context(), id, get(t, tab, id).Version, a)
				return err
			}
			insert(t, tab, "5", account{Email: "c"})
			requireTaken(t, tab, "a", `"1" and "2" and "3"`)
			for _, id := range []string{"1", "2", "3"} {
				require.NoError(t, update(id, account{"a", 7}), "a row keeps its value")
			}
			require.NoError(t, update("1", account{Email: "d"}))
			require.ErrorIs(t, update("1", account{Email: "a"}), table.ErrDuplicate, "it cannot return")
			_, err := tab.GetBy(t.Context(), "a")
			require.ErrorContains(t, err, `"2" and "3", which had it before`)

			require.NoError(t, tab.Delete(t.Context(), "3", get(t, tab, "3").Version))
			require.NoError(t, flawOf(store))
			requireTaken(t, tab, "a", `"2"`)
			require.NoError(t, update("2", account{}))
			require.NoError(t, update("4", account{Email: "a"}))
		})
	}
}

func TestRowsAreIndexedOnce(t *testing.T) {
	t.Parallel()
	store := newMemory()
	withoutColumn(t, store, "a", "b")
	requireTaken(t, newTable(t, store, byEmail()), "a", `"1"`)

	restarted := &meteredStore{MemoryStore: store}
	tab := newTable(t, restarted, byEmail())
	for range 3 {
		_, err := tab.GetBy(t.Context(), "b")
		require.NoError(t, err)
	}
	require.Zero(t, restarted.scans.Load()+restarted.creates.Load())
	require.EqualValues(t, 1+3*2, restarted.gets.Load(), "the marker, and then the index record and the row")
}

func TestColumnIsRemovedAndAddedAgain(t *testing.T) {
	t.Parallel()
	byCents := table.WithUnique("cents", func(a account) string { return strconv.Itoa(a.Cents) })
	for name, meanwhile := range map[string][]table.Option{"no column": nil, "another column": {byCents}} {
		t.Run(name, func(t *testing.T) {
			store := newMemory()
			first := insert(t, newTable(t, store, byEmail()), "1", account{"a", 1})
			other := newTable(t, store, meanwhile...)
			_, err := other.Update(t.Context(), "1", first.Version, account{"b", 1})
			require.NoError(t, err)
			insert(t, other, "2", account{"a", 2})

			tab := newTable(t, store, byEmail())
			requireTaken(t, tab, "a", `"2"`)
			requireTaken(t, tab, "b", `"1"`)
			require.NoError(t, flawOf(store))
		})
	}
}

func TestIndexingResumesAfterACrash(t *testing.T) {
	t.Parallel()
	for limit := int64(1); limit <= 4; limit++ { // three index records, the marker, and the new row
		store := newMemory()
		withoutColumn(t, store, "a", "b", "c")
		_, err := newTable(t, &meteredStore{MemoryStore: store, createLimit: limit}, byEmail()).Insert(t.Context(), "new", account{Email: "d"})
		require.ErrorIs(t, err, errCrashed)
		insert(t, newTable(t, store, byEmail()), "new", account{Email: "d"})
		require.NoError(t, flawOf(store))
	}
}

func TestIndexingOutlivesImpatientCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := &meteredStore{MemoryStore: newMemory(), scanTime: time.Minute}
		withoutColumn(t, store, "a")
		tab := newTable(t, store, byEmail())
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := tab.GetBy(ctx, "a")
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
		requireTaken(t, tab, "a", `"1"`)
		require.EqualValues(t, 2, store.scans.Load(), "of the index and of the rows")
	})
}

// TestIndexingAlongsideWriters interleaves processes that each index, and then change a row.
func TestIndexingAlongsideWriters(t *testing.T) {
	t.Parallel()
	all := actions()
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			store := newMemory()
			withoutColumn(t, store, "a", "b")
			random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // a reproducible order
			chosen := random.Perm(len(all))
			var s steppers
			s.start(4, store, func(n int, on idem.Store) {
				err := refused(all[chosen[n]].do(t.Context(), newTable(t, on, byEmail())))
				if err != nil && !errors.Is(err, idem.ErrConflict) {
					t.Error(err)
				}
			})
			s.drive(random)
			tab := newTable(t, store, byEmail())
			for id, a := range content(t, tab) {
				if a.Email != "" {
					row, err := tab.GetBy(t.Context(), a.Email)
					require.NoError(t, err, "seed %d", seed)
					require.Equal(t, id, row.ID, "seed %d", seed)
				}
			}
		})
	}
}

func TestBadRowsDoNotStopTheIndexing(t *testing.T) {
	t.Parallel()
	store := newMemory()
	withoutColumn(t, store, "a", "")
	texts, err := table.New[string](store, scope)
	require.NoError(t, err)
	_, err = texts.Insert(t.Context(), "0", "of another type")
	require.NoError(t, err)
	byInitial := table.WithUnique("initial", func(a account) string { return a.Email[:1] }) // panics for row 2
	requireTaken(t, newTable(t, store, byInitial), "ada", `"1"`)
}

func TestGetByNeedsNoWritableStore(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "table.db")
	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	withoutColumn(t, store, "a", "b")
	require.NoError(t, store.Close())
	store, err = idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()

	tab := newTable(t, store, byEmail())
	row, err := tab.GetBy(t.Context(), "b")
	require.NoError(t, err)
	require.Equal(t, "2", row.ID)
	_, err = tab.GetBy(t.Context(), "c")
	require.ErrorIs(t, err, idem.ErrNotFound)
}
