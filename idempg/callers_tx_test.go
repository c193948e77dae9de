package idempg_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
)

type txWork = func(context.Context, pgx.Tx) error

// lender runs work in a transaction of DoTx or Inbox.Handle, under a key of its scope.
type lender struct {
	ledger
	scope string
	do    func(id string, work txWork) error
}

// onEachLender runs a test on DoTx and Inbox.Handle, with and without PgBouncer. The pool has one
// connection, so that each call meets the settings that the previous one has left.
func onEachLender(t *testing.T, test func(*testing.T, lender)) {
	for route, connect := range map[string]func(*testing.T) *pgxpool.Pool{
		"direct": func(t *testing.T) *pgxpool.Pool { return poolWith(t, "pool_max_conns=1") },
		"pooler": func(t *testing.T) *pgxpool.Pool {
			pool, err := connectTo(startPooler(t), "default_query_exec_mode=exec pool_max_conns=1")
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			return pool
		},
	} {
		t.Run(route, func(t *testing.T) {
			l := newLedger(t)
			store := open(t, connect(t), idempg.Config{Schema: l.Store().(*idempg.Store).Schema()})
			l.Guard = guardOn(t, store)
			t.Run("DoTx", func(t *testing.T) {
				test(t, lender{l, "test", func(id string, work txWork) error {
					_, err := idempg.DoTx(t.Context(), l.Guard, idem.Key{Scope: "test", ID: id}, nil,
						func(ctx context.Context, tx pgx.Tx) (int, error) { return 0, work(ctx, tx) })
					return err
				}})
			})
			t.Run("Handle", func(t *testing.T) {
				in := newInbox(t, store, 0)
				test(t, lender{l, "inbox:queue", func(id string, work txWork) error {
					_, err := in.Handle(t.Context(), id, work)
					return err
				}})
			})
		})
	}
}

// script returns work that sends the requests, which "|" separates, and then calls last. The word
// ADD stands for a write, and FAIL for a statement that fails.
func (l lender) script(requests string, last func(failure error) error) txWork {
	words := strings.NewReplacer("ADD", "UPDATE "+l.table+" SET amount = amount + 1 WHERE name = 'a'", "FAIL", "SELECT 1 / 0")
	return func(ctx context.Context, tx pgx.Tx) (err error) {
		for request := range strings.SplitSeq(words.Replace(requests), "|") {
			_, failure := tx.Exec(ctx, request)
			err = errors.Join(err, failure)
		}
		return last(err)
	}
}

var (
	errOfWork = errors.New("oops")

	// endings are the ways in which a function can end after its statements.
	endings = map[string]func(failure error) error{
		"nil":       func(error) error { return nil },
		"error":     func(failure error) error { return errors.Join(failure, errOfWork) },
		"permanent": func(error) error { return idem.Permanent(errOfWork) },
		"retryable": func(error) error { return idem.Retryable(errOfWork) },
		"panic":     func(error) error { panic(errOfWork) },
	}
)

func TestStatementThatEndsTheTransactionInterruptsTheKey(t *testing.T) {
	onEachLender(t, func(t *testing.T, l lender) {
		for requests, committed := range map[string]int{
			"ADD; COMMIT":                                        1,
			"ADD; COMMIT; BEGIN; ADD":                            1,
			"ADD; COMMIT AND CHAIN; ADD":                         1,
			"BEGIN; ADD; COMMIT; BEGIN; FAIL; COMMIT":            1,
			"ADD; COMMIT; BEGIN; SAVEPOINT s; FAIL":              1,
			"ADD; COMMIT; BEGIN; ROLLBACK AND CHAIN":             1,
			"ADD | COMMIT | BEGIN | FAIL":                        1,
			"ADD; ROLLBACK":                                      0,
			"ADD; ROLLBACK; BEGIN; ADD":                          0,
			"ADD; ROLLBACK AND CHAIN; ADD":                       0,
			"ADD; FAIL | COMMIT AND CHAIN":                       0,
			"ROLLBACK; BEGIN; ADD; COMMIT; BEGIN":                1,
			"ROLLBACK | ADD | BEGIN | FAIL":                      1,
			"ADD | COMMIT AND CHAIN | RESET ALL":                 1,
			"ROLLBACK AND CHAIN | ADD | COMMIT AND CHAIN | FAIL": 1,
			"ADD; COMMIT | RESET ALL | BEGIN":                    1,
		} {
			for ending, last := range endings {
				id, before := requests+" "+ending, l.amount(t, "a")
				if ending == "panic" {
					require.PanicsWithValue(t, errOfWork, func() { _ = l.do(id, l.script(requests, last)) }, id)
				} else {
					err := l.do(id, l.script(requests, last))
					require.ErrorIs(t, err, idem.ErrInterrupted, id)
					require.Equal(t, ending != "nil", errors.Is(err, errOfWork), id)
				}
				err := l.do(id, l.script("ADD", endings["nil"]))
				require.ErrorIs(t, err, idem.ErrInterrupted, id)
				require.ErrorContains(t, err, "remove its COMMIT or ROLLBACK", id)
				require.Equal(t, before+committed, l.amount(t, "a"), id)

				key := idem.Key{Scope: l.scope, ID: id}
				rec, err := l.Store().Get(t.Context(), key)
				require.NoError(t, err, id)
				require.True(t, rec.Unresolved(), id)
				_, err = l.Settle(t.Context(), key, idem.NotDone(), "checked")
				require.NoError(t, err, id)
				require.NoError(t, l.do(id, l.script("ADD", endings["nil"])), id)
				require.Equal(t, before+committed+1, l.amount(t, "a"), id)
			}
		}
	})
}

func leaveRows(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Query(ctx, "SELECT 1")
	return err
}

func TestHiddenCommitInterruptsTheKey(t *testing.T) {
	onEachLender(t, func(t *testing.T, l lender) {
		const commit = "ADD; COMMIT AND CHAIN; SELECT 1"
		for name, hide := range map[string]txWork{
			"RESET ALL":         l.script("RESET ALL", endings["nil"]),
			"a committed reset": l.script("RESET ALL; COMMIT AND CHAIN; FAIL", endings["nil"]),
			"open rows":         leaveRows,
			"an unread row":     func(ctx context.Context, tx pgx.Tx) error { tx.QueryRow(ctx, "SELECT 1"); return nil },
			"an unread batch": func(ctx context.Context, tx pgx.Tx) error {
				var batch pgx.Batch
				batch.Queue("SELECT 1")
				tx.SendBatch(ctx, &batch)
				return nil
			},
		} {
			for _, ending := range []string{"nil", "error"} {
				before := l.amount(t, "a")
				for range 2 {
					err := l.do(name+ending, func(ctx context.Context, tx pgx.Tx) error {
						require.NoError(t, l.script(commit, func(err error) error { return err })(ctx, tx))
						return endings[ending](hide(ctx, tx))
					})
					require.ErrorIs(t, err, idem.ErrInterrupted, name)
				}
				require.Equal(t, before+1, l.amount(t, "a"), name)
			}
		}
	})
}

func TestStatementsThatKeepTheTransaction(t *testing.T) {
	onEachLender(t, func(t *testing.T, l lender) {
		healthy := []string{"ADD", "BEGIN; ADD", "SAVEPOINT s; FAIL | ROLLBACK TO s; ADD", "SAVEPOINT s; ADD; RELEASE s"}
		if l.scope == "test" { // in Handle, the mark is the first query
			healthy = append(healthy, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE | ADD")
		}
		for _, requests := range healthy {
			before := l.amount(t, "a")
			for _, failing := range []txWork{
				l.script(requests, endings["error"]),
				l.script(requests+"; FAIL", endings["error"]),
				l.script(requests+"; FAIL", endings["nil"]),
				func(ctx context.Context, tx pgx.Tx) error {
					return errors.Join(l.add(ctx, tx, "a"), leaveRows(ctx, tx))
				},
				func(ctx context.Context, tx pgx.Tx) error { // the query times out, so pgx closes the connection
					brief, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
					defer cancel()
					return l.script("SELECT pg_sleep(0.2); FAIL", endings["error"])(brief, tx)
				},
				func(ctx context.Context, tx pgx.Tx) error { return errors.Join(l.add(ctx, tx, "a"), tx.Commit(ctx)) },
			} {
				err := l.do(requests, failing)
				require.Error(t, err, requests)
				require.NotErrorIs(t, err, idem.ErrInterrupted, requests)
			}
			require.PanicsWithValue(t, errOfWork, func() { _ = l.do(requests, l.script(requests, endings["panic"])) })
			for range 2 {
				require.NoError(t, l.do(requests, l.script(requests, endings["nil"])), requests)
			}
			require.Equal(t, before+1, l.amount(t, "a"), requests)
		}
	})
}

func TestUnreadResultsReleaseTheKey(t *testing.T) {
	onEachLender(t, func(t *testing.T, l lender) {
		send := func(ctx context.Context, tx pgx.Tx, statements ...string) pgx.BatchResults {
			var batch pgx.Batch
			for _, statement := range statements {
				batch.Queue(statement)
			}
			batch.Queue("SELECT 2").QueryRow(func(pgx.Row) error { panic("a callback ran after its function") })
			return tx.SendBatch(ctx, &batch)
		}
		for name, leave := range map[string]func(context.Context, pgx.Tx){
			"an unread batch": func(ctx context.Context, tx pgx.Tx) { send(ctx, tx, "SELECT 1") },
			"a missing row": func(ctx context.Context, tx pgx.Tx) {
				require.ErrorIs(t, send(ctx, tx, "SELECT 1 WHERE false").QueryRow().Scan(new(int)), pgx.ErrNoRows)
			},
			"a failed statement": func(ctx context.Context, tx pgx.Tx) {
				_, err := send(ctx, tx, "SELECT 1 / (random() * 0)::int").Exec()
				require.Error(t, err)
			},
			"an unread failure": func(ctx context.Context, tx pgx.Tx) { send(ctx, tx, "SELECT 1 / (random() * 0)::int") },
			"open rows of a batch": func(ctx context.Context, tx pgx.Tx) {
				rows, err := send(ctx, tx, "SELECT generate_series(1, 3)").Query()
				require.NoError(t, err)
				require.True(t, rows.Next())
			},
			"an unread row": func(ctx context.Context, tx pgx.Tx) { tx.QueryRow(ctx, "SELECT 1") },
			"requests on a busy connection": func(ctx context.Context, tx pgx.Tx) {
				send(ctx, tx)
				send(ctx, tx)
				tx.QueryRow(ctx, "SELECT 1")
				_ = leaveRows(ctx, tx) // pgx may report the busy connection only through the rows
			},
			"a batch after a savepoint": func(ctx context.Context, tx pgx.Tx) {
				nested, err := tx.Begin(ctx)
				require.NoError(t, err)
				send(ctx, nested)
			},
		} {
			before := l.amount(t, "a")
			for _, ending := range []string{"error", "nil"} {
				err := l.do(name, func(ctx context.Context, tx pgx.Tx) error {
					require.NoError(t, l.add(ctx, tx, "a"))
					leave(ctx, tx)
					return endings[ending](nil)
				})
				require.Error(t, err, name)
				require.NotErrorIs(t, err, idem.ErrInterrupted, name)
			}
			require.NoError(t, l.do(name, l.script("ADD", endings["nil"])), name)
			require.Equal(t, before+1, l.amount(t, "a"), name)
		}
	})
}

func TestClosedBatchRunsItsCallbacks(t *testing.T) {
	onEachLender(t, func(t *testing.T, l lender) {
		var got int
		require.NoError(t, l.do("batch", func(ctx context.Context, tx pgx.Tx) error {
			var batch pgx.Batch
			batch.Queue("SELECT 7").QueryRow(func(row pgx.Row) error { return row.Scan(&got) })
			return tx.SendBatch(ctx, &batch).Close()
		}))
		require.Equal(t, 7, got)
	})
}
