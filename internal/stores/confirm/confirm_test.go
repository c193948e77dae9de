package confirm_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/confirm"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/tiered"
)

// fault is what happens to one write.
type fault struct {
	applied   bool
	meanwhile func()
	err       error
	outage    time.Duration
}

// server is a remote store whose next Swap or Delete can fail.
type server struct {
	*idem.MemoryStore
	next *fault
	back time.Time
}

func (s *server) Remote() bool { return true }

func (s *server) write(apply func() error) error {
	f := s.next
	s.next = nil
	switch {
	case time.Now().Before(s.back):
		return idem.ErrUnavailable
	case f == nil:
		return apply()
	case f.applied:
		f.err = errors.Join(apply(), f.err)
	}
	if f.meanwhile != nil {
		f.meanwhile()
	}
	s.back = time.Now().Add(f.outage)
	return retry.DisregardBroken(f.err) // as the real stores do
}

func (s *server) Swap(ctx context.Context, version uint64, rec idem.Record) (current idem.Record, err error) {
	err = s.write(func() error {
		current, err = s.MemoryStore.Swap(ctx, version, rec)
		return err
	})
	return current, err
}

func (s *server) Delete(ctx context.Context, key idem.Key, version uint64) error {
	return s.write(func() error { return s.MemoryStore.Delete(ctx, key, version) })
}

func newServer() *server { return &server{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})} }

// sales is a table with one row, which counts the books sold.
type sales struct {
	*table.Table[int]
	t *testing.T
}

func newSales(t *testing.T, store idem.Store) sales {
	rows, err := table.New[int](store, "sales")
	require.NoError(t, err)
	_, err = rows.Insert(t.Context(), "book", 0)
	require.NoError(t, err)
	return sales{rows, t}
}

func (s sales) row() table.Row[int] {
	row, err := s.Get(s.t.Context(), "book")
	require.NoError(s.t, err)
	return row
}

func (s sales) sell(ctx context.Context) error {
	row := s.row()
	_, err := s.Update(ctx, "book", row.Version, row.Value+1)
	return err
}

func (s sales) sellMany(n int) {
	for range n {
		require.NoError(s.t, s.sell(s.t.Context()))
	}
}

func TestUpdateLearnsItsOutcome(t *testing.T) {
	errLocked := errors.New("lock_timeout expired")
	for _, tt := range []struct {
		name         string
		fault        fault
		others, sold int
		want         error
	}{
		{"request lost", fault{err: io.EOF}, 0, 1, nil},
		{"answer lost", fault{err: io.EOF, applied: true}, 0, 1, nil},
		{"timeout", fault{err: context.DeadlineExceeded, applied: true}, 0, 1, nil},
		{"an equal write won", fault{err: io.EOF}, 1, 0, idem.ErrConflict},
		{"request lost, 41 others", fault{err: io.EOF}, 41, 0, idem.ErrConflict},
		{"answer lost, 41 others", fault{err: io.EOF, applied: true}, 41, 1, nil},
		{"answer lost, 42 others", fault{err: io.EOF, applied: true}, 42, 1, confirm.ErrUnconfirmed},
		{"restart", fault{err: io.EOF, outage: 25 * time.Second}, 0, 1, nil},
		{"long outage", fault{err: io.EOF, applied: true, outage: time.Minute}, 0, 1, confirm.ErrUnconfirmed},
		{"never sent", fault{err: idem.ErrUnavailable}, 0, 0, idem.ErrUnavailable},
		{"rejected", fault{err: retry.Rejected(errLocked)}, 0, 0, errLocked},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, age := range []int{0, 50} {
				synctest.Test(t, func(t *testing.T) {
					store, f := newServer(), tt.fault
					books := newSales(t, store)
					books.sellMany(age)
					f.meanwhile = func() { books.sellMany(tt.others) }
					store.next = &f

					err := books.sell(t.Context())
					require.ErrorIs(t, err, tt.want)
					require.Equal(t, errors.Is(tt.want, confirm.ErrUnconfirmed), idem.Classify(err) == idem.OutcomeUnknown)
					require.Equal(t, age+tt.others+tt.sold, books.row().Value)
				})
			}
		})
	}
}

func TestConfirmationEndsWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, start := newServer(), time.Now()
		books := newSales(t, store)
		store.next = &fault{err: io.EOF, outage: time.Minute}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.Equal(t, idem.OutcomeUnknown, idem.Classify(books.sell(ctx)))
		require.Equal(t, time.Second, time.Since(start))
	})
}

func TestDeleteSucceedsForOneCallerAtMost(t *testing.T) {
	remove := func(s sales) error { return s.Delete(s.t.Context(), "book", s.row().Version) }
	update := func(s sales) error { return s.sell(s.t.Context()) }
	nothing := func(sales) error { return nil }
	insert := func(s sales) error {
		_, err := s.Insert(s.t.Context(), "book", 0)
		return err
	}
	for _, tt := range []struct {
		name    string
		applied bool
		other   func(sales) error
		want    error
	}{
		{"request lost", false, nothing, nil},
		{"request lost, updated", false, update, idem.ErrConflict},
		{"request lost, deleted", false, remove, confirm.ErrUnconfirmed},
		{"answer lost", true, nothing, confirm.ErrUnconfirmed},
		{"answer lost, inserted again", true, insert, confirm.ErrUnconfirmed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newServer()
				books := newSales(t, store)
				time.Sleep(time.Second)
				store.next = &fault{err: io.EOF, applied: tt.applied, meanwhile: func() { require.NoError(t, tt.other(books)) }}
				err := remove(books)
				require.ErrorIs(t, err, tt.want)
				require.NotErrorIs(t, err, idem.ErrNotFound)
				require.Equal(t, idem.OutcomeNothing, idem.Classify(err))
			})
		})
	}
}

// local hides that a server is remote.
type local struct {
	idem.Store
	idem.SecretKeeper
}

func TestUpdateThatOverlapsASwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := newServer(), newServer()
		moving, err := migrate.Move(t.Context(), local{from, to}, to.MemoryStore)
		require.NoError(t, err)
		store, err := tiered.New(newServer(), moving, tiered.Config{})
		require.NoError(t, err)
		books := newSales(t, store)
		from.next = &fault{applied: true, meanwhile: func() {
			require.NoError(t, moving.Switch(t.Context()))
			books.sellMany(1)
		}}
		require.NoError(t, books.sell(t.Context()))
		require.Equal(t, 2, books.row().Value)
	})
}

func TestOnlyRemoteStoresHoldMarks(t *testing.T) {
	for owner, store := range map[string]idem.Store{`^$`: newServer().MemoryStore, `^w:[\w-]{12}$`: newServer()} {
		newSales(t, store).sellMany(1)
		rec, err := store.Get(t.Context(), idem.Key{Scope: "sales", ID: "book"})
		require.NoError(t, err)
		require.Regexp(t, owner, rec.Owner)
	}
}
