package idempg_test

import (
	"context"
	"errors"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
)

var order = idem.Key{Scope: "test", ID: "order"}

// ledger is a guard on a store, and a table of the caller's own.
type ledger struct {
	*idem.Guard
	table string
}

func newLedger(t *testing.T) ledger {
	t.Helper()
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	l := ledger{guardOn(t, open(t, pool, idempg.Config{Schema: schema})), pgx.Identifier{schema, "ledger"}.Sanitize()}
	_, err := pool.Exec(t.Context(), "CREATE TABLE "+l.table+" (name text PRIMARY KEY, amount int)")
	require.NoError(t, err)
	_, err = pool.Exec(t.Context(), "INSERT INTO "+l.table+" VALUES ('a', 0), ('b', 0)")
	require.NoError(t, err)
	return l
}

func guardOn(t testing.TB, store idem.Store, opts ...idem.Option) *idem.Guard {
	t.Helper()
	g, err := idem.New(store, opts...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func (l ledger) add(ctx context.Context, tx pgx.Tx, name string) error {
	_, err := tx.Exec(ctx, "UPDATE "+l.table+" SET amount = amount + 1 WHERE name = $1", name)
	return err
}

func (l ledger) amount(t *testing.T, name string) (amount int) {
	t.Helper()
	require.NoError(t, sharedPool(t).QueryRow(t.Context(), "SELECT amount FROM "+l.table+" WHERE name = $1", name).Scan(&amount))
	return amount
}

func TestDoTx(t *testing.T) {
	l := newLedger(t)
	for _, replayed := range []bool{false, true} {
		res, err := idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (string, error) {
			return "booked", l.add(ctx, tx, "a")
		})
		require.NoError(t, err)
		require.Equal(t, "booked", res.Value)
		require.Equal(t, replayed, res.Replayed)
	}
	require.Equal(t, 1, l.amount(t, "a"))
}

func TestDoTxWithAmounts(t *testing.T) {
	type payment struct{ Amount big.Int }
	l := newLedger(t)
	pay := func(amount int64) (idem.Result[payment], error) {
		p := payment{*big.NewInt(amount)}
		return idempg.DoTx(t.Context(), l.Guard, order, &p, func(ctx context.Context, tx pgx.Tx) (payment, error) { return p, l.add(ctx, tx, "a") })
	}
	_, rejected := idempg.DoTx(t.Context(), l.Guard, order, payment{}, func(ctx context.Context, tx pgx.Tx) (int, error) { return 0, l.add(ctx, tx, "a") })
	require.ErrorIs(t, rejected, idem.ErrInvalidInput)
	for range 2 {
		res, err := pay(10)
		require.NoError(t, err)
		require.Equal(t, "10", res.Value.Amount.String())
	}
	_, err := pay(9000)
	require.ErrorIs(t, err, idem.ErrMismatch)
	require.Equal(t, 1, l.amount(t, "a"))
}

// TestDoTxFails: nothing is kept, and the key is free unless the failure is for good.
func TestDoTxFails(t *testing.T) {
	l := newLedger(t)
	oops := errors.New("oops")
	fail := func(err error) error {
		_, err = idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
			return 0, errors.Join(l.add(ctx, tx, "a"), err)
		})
		return err
	}
	require.ErrorIs(t, fail(oops), oops)
	require.Panics(t, func() {
		_, _ = idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
			require.NoError(t, l.add(ctx, tx, "a"))
			panic(oops)
		})
	})
	_, err := idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, _ = tx.Exec(ctx, "SELECT 1 / 0")
		return 0, nil
	})
	require.ErrorContains(t, err, "transaction is aborted", "an error of the server that the function has hidden")
	_, err = idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		return 0, tx.Commit(ctx)
	})
	require.ErrorContains(t, err, "must not commit")
	require.ErrorIs(t, fail(idem.Permanent(oops)), idem.ErrFailed)
	require.ErrorIs(t, fail(nil), idem.ErrFailed)
	require.Zero(t, l.amount(t, "a"))
}

// TestDoTxAgain: two transactions of which the server lets only one commit.
func TestDoTxAgain(t *testing.T) {
	for name, first := range map[string]string{
		"serialization": "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
		"deadlock":      "SET LOCAL deadlock_timeout = '20ms'",
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger(t)
			var runs atomic.Int64
			var met, done sync.WaitGroup
			met.Add(2)
			for i, names := range [][2]string{{"a", "b"}, {"b", "a"}} {
				once := sync.OnceFunc(func() {
					met.Done()
					met.Wait()
				})
				done.Go(func() {
					key := idem.Key{Scope: "test", ID: names[0]}
					_, err := idempg.DoTx(context.Background(), l.Guard, key, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
						runs.Add(1)
						if _, err := tx.Exec(ctx, first); err != nil {
							return i, err
						}
						var sum int
						if err := tx.QueryRow(ctx, "SELECT sum(amount) FROM "+l.table).Scan(&sum); err != nil {
							return i, err
						}
						if err := l.add(ctx, tx, names[0]); err != nil {
							return i, err
						}
						once()
						return i, l.add(ctx, tx, names[1])
					})
					if err != nil {
						t.Error(err)
					}
				})
			}
			done.Wait()
			require.Equal(t, []int{2, 2}, []int{l.amount(t, "a"), l.amount(t, "b")})
			require.Greater(t, runs.Load(), int64(2))
		})
	}
}

// TestDoTxTakenOver: another attempt has taken the key over while the transaction was under way.
func TestDoTxTakenOver(t *testing.T) {
	l := newLedger(t)
	store := l.Store()
	_, err := idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		rec, err := store.Get(ctx, order)
		if err != nil {
			return 0, err
		}
		rec.Owner, rec.LeaseUntil = "other#1", rec.LeaseUntil.Add(time.Hour)
		_, err = store.Swap(ctx, rec.Version, rec)
		return 0, errors.Join(err, l.add(ctx, tx, "a"))
	})
	require.ErrorIs(t, err, idem.ErrLeaseLost)
	require.Zero(t, l.amount(t, "a"))
}

// TestDoTxIdle: the server ends a transaction that stands still for too long. Nothing is half done, and the key is free.
func TestDoTxIdle(t *testing.T) {
	l := newLedger(t)
	_, err := idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		if err := l.add(ctx, tx, "a"); err != nil {
			return 0, err
		}
		_, err := tx.Exec(ctx, "SET LOCAL idle_in_transaction_session_timeout = 50")
		time.Sleep(500 * time.Millisecond)
		return 1, err
	})
	require.ErrorContains(t, err, "idle_in_transaction_session_timeout")
	require.NotErrorIs(t, err, idem.ErrInterrupted)
	require.Zero(t, l.amount(t, "a"))
	_, err = idempg.DoTx(t.Context(), l.Guard, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) { return 1, l.add(ctx, tx, "a") })
	require.NoError(t, err)
	require.Equal(t, 1, l.amount(t, "a"))
}

func TestDoTxTimeoutIsNoLostConnection(t *testing.T) {
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	g := guardOn(t, open(t, pool, idempg.Config{Schema: schema}))
	_, err := idempg.DoTx(t.Context(), g, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, err := tx.Exec(ctx, "SET LOCAL search_path = "+pgx.Identifier{schema}.Sanitize()+`;
			CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); RETURN NEW; END';
			CREATE TRIGGER stall BEFORE UPDATE ON records FOR EACH ROW EXECUTE FUNCTION stall()`)
		return 1, err
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NotContains(t, err.Error(), "idle_in_transaction_session_timeout")
}
