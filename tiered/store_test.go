package tiered_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/tiered"
)

var key = idem.Key{Scope: "charge", ID: "order-17"}

func memory(t *testing.T) *idem.MemoryStore {
	s := idem.NewMemoryStore(idem.MemoryConfig{})
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func open(t *testing.T, front, back idem.Store, c tiered.Config) *tiered.Store {
	t.Helper()
	s, err := tiered.New(front, back, c)
	require.NoError(t, err)
	return s
}

// bare hides the optional interfaces of a store.
type bare struct{ idem.Store }

func TestStore(t *testing.T) {
	t.Parallel()
	secret := []byte("0123456789abcdef")
	for name, newStore := range map[string]func(t *testing.T) idem.Store{
		"memory before memory": func(t *testing.T) idem.Store { return open(t, memory(t), memory(t), tiered.Config{}) },
		"memory before a bbolt file": func(t *testing.T) idem.Store {
			back, err := idem.OpenBoltStore(t.Context(), t.TempDir()+"/idem.db", idem.BoltConfig{Grace: -1})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, back.Close()) })
			return open(t, memory(t), back, tiered.Config{})
		},
		"a front store that is full": func(t *testing.T) idem.Store {
			return open(t, idem.NewMemoryStore(idem.MemoryConfig{MaxRecords: 1}), memory(t), tiered.Config{})
		},
		"a front store that fails": func(t *testing.T) idem.Store {
			front := memory(t)
			require.NoError(t, front.Close())
			return open(t, front, memory(t), tiered.Config{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			idemtest.Exercise(t, newStore, idemtest.InBubble())
		})
	}
	t.Run("a back store without optional interfaces", func(t *testing.T) {
		t.Parallel()
		s := open(t, memory(t), bare{memory(t)}, tiered.Config{Secret: secret})
		require.Nil(t, s.Secret())
		g, err := idem.New(s, idem.WithSecret(secret))
		require.NoError(t, err)
		res, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "done", nil })
		require.NoError(t, err)
		require.Equal(t, "done", res.Value)
		require.NoError(t, g.Close())
	})
}

// counted counts the reads of a store, but for those of a guard that asks for records that have moved, and can be made to hang until the caller gives up.
type counted struct {
	*idem.MemoryStore
	gets  atomic.Int64
	hangs atomic.Bool
}

func (s *counted) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if key.Scope != naming.MigrationScope || s.hangs.Load() {
		s.gets.Add(1)
	}
	if s.hangs.Load() {
		<-ctx.Done()
		return idem.Record{}, ctx.Err()
	}
	return s.MemoryStore.Get(ctx, key)
}

// charge runs a function that returns the value, and returns what the call got.
func charge(t *testing.T, s idem.Store, value string, opts ...idem.Option) string {
	t.Helper()
	g, err := idem.New(s, opts...)
	require.NoError(t, err)
	res, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return value, nil })
	require.NoError(t, err)
	require.NoError(t, g.Close())
	return res.Value
}

// TestRepeatsCostNoCallOfTheBackStore, but for one per MaxAge.
func TestRepeatsCostNoCallOfTheBackStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, back := memory(t), &counted{MemoryStore: memory(t)}
		one, other := open(t, front, back, tiered.Config{}), open(t, front, back, tiered.Config{})
		require.Equal(t, "first", charge(t, one, "first"))
		before := back.gets.Load()
		for range 10 {
			require.Equal(t, "first", charge(t, other, "second"))
		}
		require.Equal(t, before, back.gets.Load())
		time.Sleep(time.Minute)
		for range 10 {
			require.Equal(t, "first", charge(t, other, "second"))
		}
		require.Equal(t, before+1, back.gets.Load())
	})
}

// TestFrontHangs: one call waits for its limit, the others do without the front store, until it answers again.
func TestFrontHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front := &counted{MemoryStore: memory(t)}
		var failures []error
		s := open(t, front, memory(t), tiered.Config{OnFrontError: func(err error) { failures = append(failures, err) }})
		front.hangs.Store(true)
		began := time.Now()
		for _, value := range []string{"first", "second", "third"} {
			require.Equal(t, "first", charge(t, s, value))
		}
		require.Equal(t, 100*time.Millisecond, time.Since(began))
		require.EqualValues(t, 1, front.gets.Load())
		require.Len(t, failures, 1)
		require.ErrorIs(t, failures[0], context.DeadlineExceeded)

		front.hangs.Store(false)
		time.Sleep(time.Minute)
		require.Equal(t, "first", charge(t, s, "fourth"))
		require.EqualValues(t, 2, front.gets.Load())
	})
}

// TestMadeUpCopies: a front store may hold what this package has never written there.
func TestMadeUpCopies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testMadeUpCopies) // where no call of the front store takes longer than its limit
}

func testMadeUpCopies(t *testing.T) {
	front, back := memory(t), memory(t)
	require.Equal(t, "other shop", charge(t, open(t, front, memory(t), tiered.Config{}), "other shop"))
	require.Equal(t, "ours", charge(t, open(t, front, back, tiered.Config{}), "ours"), "the copy of another back store")

	front = memory(t)
	s := open(t, front, back, tiered.Config{})
	require.Equal(t, "ours", charge(t, s, "again"))
	copied, err := front.Get(t.Context(), key)
	require.NoError(t, err)
	copied.Key.ID = "order-18"
	_, err = front.Create(t.Context(), copied)
	require.NoError(t, err)
	_, err = s.Get(t.Context(), copied.Key)
	require.ErrorIs(t, err, idem.ErrNotFound, "the copy of another key")

	plain, err := s.Get(t.Context(), key)
	require.NoError(t, err)
	plain.Key.ID = "order-19"
	_, err = front.Create(t.Context(), plain)
	require.NoError(t, err)
	_, err = s.Get(t.Context(), plain.Key)
	require.ErrorIs(t, err, idem.ErrNotFound, "a record that is no copy")
}

// TestRelaxedResults are not copied before they are durable: the back store tells when.
func TestRelaxedResults(t *testing.T) {
	t.Parallel()
	front := memory(t)
	back, err := idem.OpenBoltStore(t.Context(), t.TempDir()+"/idem.db", idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, back.Close()) }()
	policy := idem.API
	policy.Durability = idem.Relaxed
	s := open(t, front, back, tiered.Config{})
	require.Equal(t, "done", charge(t, s, "done", idem.WithPolicy(policy)))
	_, err = front.Get(t.Context(), key)
	require.ErrorIs(t, err, idem.ErrNotFound)
}

func TestConfig(t *testing.T) {
	t.Parallel()
	for _, c := range []tiered.Config{{MaxAge: -1}, {Timeout: -1}, {Secret: []byte("short")}} {
		_, err := tiered.New(memory(t), memory(t), c)
		require.Error(t, err)
	}
	_, err := tiered.New(memory(t), bare{memory(t)}, tiered.Config{})
	require.ErrorContains(t, err, "set Config.Secret")
}

// TestFrontComesBack although records are changed all the time: only changes that it did not hear of count.
func TestFrontComesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, back := &counted{MemoryStore: memory(t)}, &counted{MemoryStore: memory(t)}
		s := open(t, front, back, tiered.Config{})
		require.Equal(t, "done", charge(t, s, "done"))
		front.hangs.Store(true)
		time.Sleep(time.Minute)
		require.Equal(t, "done", charge(t, s, "again"))
		front.hangs.Store(false)

		row := idem.Record{Key: idem.Key{Scope: "rows", ID: "1"}, State: idem.Completed, Kind: "table", ExpiresAt: time.Now().Add(time.Hour)}
		row, err := s.Create(t.Context(), row)
		require.NoError(t, err)
		for range 100 {
			row, err = s.Swap(t.Context(), row.Version, row)
			require.NoError(t, err)
			time.Sleep(time.Second)
		}
		require.Equal(t, "done", charge(t, s, "again"))
		before := back.gets.Load()
		require.Equal(t, "done", charge(t, s, "again"))
		require.Equal(t, before, back.gets.Load())
	})
}

// TestExpireEmptiesTheFront, whose copies run out long before the records do.
func TestExpireEmptiesTheFront(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front := memory(t)
		s := open(t, front, memory(t), tiered.Config{})
		for i := range 100 {
			rec := idem.Record{Key: idem.Key{Scope: "charge", ID: fmt.Sprint(i)}, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour)}
			_, err := s.Create(t.Context(), rec)
			require.NoError(t, err)
			_, err = s.Get(t.Context(), rec.Key)
			require.NoError(t, err)
		}
		copies := func() (n int) {
			for range front.Scan(t.Context(), idem.Query{Expired: true}) {
				n++
			}
			return n
		}
		require.Equal(t, 100, copies())
		time.Sleep(time.Minute)
		for _, limit := range []int{0, 10} {
			removed, err := s.Expire(t.Context(), limit)
			require.NoError(t, err)
			require.Zero(t, removed)
		}
		require.Zero(t, copies())
	})
}
