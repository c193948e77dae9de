package tests

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

func TestReplay(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		a, b := host(t), host(t)
		receipt := d.place(a, "k", false)
		require.Equal(t, receipt, d.place(b, "k", true))
		down := d.hooked(func(step string) error {
			t.Errorf("a cached replay reached the database: %s", step)
			return errors.New("down")
		})
		require.Equal(t, receipt, down.place(a, "k", true))
		require.Equal(t, receipt, down.place(b, "k", true))
		require.Equal(t, 1, d.count("orders"))
		require.NoError(t, down.Close()) // before the janitors use it
	})
}

func TestMismatchOnAnotherHost(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		for i, opts := range [][]idem.CallOption{{idem.WithIgnoreFields("try")}, {idem.WithCompareFields("amount")}} {
			id, b := fmt.Sprint(i), host(t)
			receipt := d.place(host(t), id, false, opts...)
			_, err := idemsql.DoTx(t.Context(), b, d.DB, keyOf(id), order{Amount: 6, Try: 2}, insert(id), opts...)
			var mismatch *idem.MismatchError
			require.ErrorAs(t, err, &mismatch)
			require.Equal(t, []string{"amount"}, mismatch.Parts)
			res, err := idemsql.DoTx(t.Context(), b, d.DB, keyOf(id), order{Amount: 5, Try: 2}, insert(id), opts...)
			require.NoError(t, err)
			require.Equal(t, receipt, res.Value)
		}
		require.Equal(t, d.place(host(t), "whole", false), d.place(host(t), "whole", true, idem.WithIgnoreFields("try")))
		later, err := idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("whole"), order{Amount: 5, Try: 9}, insert("whole"), idem.WithIgnoreFields("try"))
		require.NoError(t, err)
		require.True(t, later.Replayed, "an ignored field is left out of the marker too")

		changing := &order{Amount: 5}
		_, err = idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("changed"), changing, insertThen("changed", func(*sql.Tx) error {
			changing.Try++
			return nil
		}))
		require.NoError(t, err)
		d.place(host(t), "changed", true)
	})
}

func TestAmountsAreWholeOrRejected(t *testing.T) {
	type payment struct{ Amount big.Int }
	onEach(t, func(t *testing.T, d *database) {
		call := func(input any, p payment) (idem.Result[payment], error) {
			return idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("k"), input, func(context.Context, *sql.Tx) (payment, error) { return p, nil })
		}
		pay := func(amount int64) (idem.Result[payment], error) {
			p := payment{*big.NewInt(amount)}
			return call(&p, p)
		}
		_, rejected := call(payment{}, payment{})
		require.ErrorIs(t, rejected, idem.ErrInvalidInput)
		for _, replayed := range []bool{false, true} {
			res, err := pay(10)
			require.NoError(t, err)
			require.Equal(t, replayed, res.Replayed)
			require.Equal(t, "10", res.Value.Amount.String())
		}
		_, err := pay(9000)
		require.ErrorIs(t, err, idem.ErrMismatch)
	})
}

func TestKeysCompareByteForByte(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		long, scope := strings.Repeat("x", idem.MaxIDBytes-1), strings.Repeat("s", idem.MaxScopeBytes)
		keys := []idem.Key{{Scope: "Order", ID: "a"}, {Scope: scope, ID: long + "1"}, {Scope: scope, ID: long + "2"}}
		for _, id := range []string{"a", "A", "a ", "a  ", "\u00e4", "a\u0308", "ss", "ß", "😀", "😁", "1", "01", `'\?`} {
			keys = append(keys, keyOf(id))
		}
		for _, replayed := range []bool{false, true} {
			g := host(t)
			for _, key := range keys {
				res, err := idemsql.DoTx(t.Context(), g, d.DB, key, nil, func(context.Context, *sql.Tx) ([]byte, error) {
					return []byte("\x00\xff" + key.String()), nil
				})
				require.NoError(t, err)
				require.Equal(t, replayed, res.Replayed, key)
				require.Equal(t, "\x00\xff"+key.String(), string(res.Value))
			}
			for _, id := range []string{"a\x00", "\xff", long + "12"} {
				_, err := d.do(g, id, insert("bad"))
				require.ErrorIs(t, err, idem.ErrInvalidKey)
			}
		}
	})
}

func TestPermanentFailureIsReplayedEverywhere(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		declined := errors.New("declined")
		a, b := host(t, idem.WithError("declined", declined)), host(t, idem.WithError("declined", declined))
		first, err := d.do(a, "k", insertThen("k", func(tx *sql.Tx) error {
			_, err := tx.Exec("SELECT * FROM missing") // aborts a PostgreSQL transaction
			return idem.Permanent(errors.Join(declined, err))
		}))
		require.ErrorIs(t, err, idem.ErrFailed)
		require.False(t, first.Replayed)
		for _, g := range []*idem.Guard{a, b, b} {
			res, again := d.do(g, "k", insert("k"))
			require.ErrorIs(t, again, declined)
			require.EqualError(t, again, err.Error())
			require.True(t, res.Replayed)
			require.Equal(t, first.Value, res.Value)
		}
		require.Zero(t, d.count("orders"))
	})
}

func TestFailuresThatFreeTheKey(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.SetMaxOpenConns(1) // a transaction that stays open would block the next call
		g := host(t)
		free := func(id string) {
			t.Helper()
			_, err := g.Store().Get(t.Context(), keyOf(id))
			require.ErrorIs(t, err, idem.ErrNotFound)
			d.place(g, id, false)
			require.Equal(t, 1, d.count("orders WHERE id = '"+id+"'"))
		}
		_, err := d.do(g, "error", insertThen("error", func(*sql.Tx) error { return assert.AnError }))
		require.ErrorIs(t, err, assert.AnError)
		free("error")

		require.PanicsWithValue(t, "boom", func() { _, _ = d.do(g, "panic", insertThen("panic", func(*sql.Tx) error { panic("boom") })) })
		free("panic")

		for id, result := range map[string]error{"cancel": nil, "cancelled": sql.ErrTxDone} {
			ctx, cancel := context.WithCancel(t.Context())
			_, err = idemsql.DoTx(ctx, g, d.DB, keyOf(id), nil, insertThen(id, func(*sql.Tx) error { cancel(); return result }))
			cancel()
			require.ErrorIs(t, err, context.Canceled)
			free(id)
		}
		for id, value := range map[string]any{"large": strings.Repeat("x", idem.MaxValueBytes), "nan": math.NaN()} {
			_, err = idemsql.DoTx(t.Context(), g, d.DB, keyOf(id), nil, func(ctx context.Context, tx *sql.Tx) (any, error) {
				_, err := insert(id)(ctx, tx)
				return value, err
			})
			require.ErrorContains(t, err, "store the result")
			free(id)
		}
		for id, end := range map[string]func(*sql.Tx) error{
			"rollback":  (*sql.Tx).Rollback,
			"statement": func(tx *sql.Tx) error { _, err := tx.Exec("ROLLBACK"); return err },
		} {
			_, err = d.do(g, id, insertThen(id, end))
			require.ErrorContains(t, err, "must not commit, roll back")
			free(id)
		}
	})
}

func TestFunctionThatCommitsDoesNotRunAgain(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		g := host(t)
		_, err := d.do(g, "k", insertThen("k", (*sql.Tx).Commit))
		require.ErrorContains(t, err, "must not commit")
		for _, g := range []*idem.Guard{g, g, host(t)} {
			_, err = d.do(g, "k", insert("k"))
			require.ErrorIs(t, err, idem.ErrValueNotKept)
		}
		require.Equal(t, 1, d.count("orders"))
	})
}

func TestPartialCommitIsNeverDone(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		commit := "COMMIT"
		if d.driver == "mysql" {
			commit = "CREATE TABLE IF NOT EXISTS audit (n INT)"
		}
		commitThen := func(id string, end func() error) work {
			return insertThen(id, func(tx *sql.Tx) error {
				_, err := tx.Exec(commit)
				require.NoError(t, err)
				return end()
			})
		}
		rerun := idem.API
		rerun.OnInterrupted = idem.Rerun()
		g := host(t)
		for id, end := range map[string]func() error{
			"error":     func() error { return assert.AnError },
			"permanent": func() error { return idem.Permanent(assert.AnError) },
			"transient": func() error { return errors.New("Error 1213") },
			"panic":     func() error { panic("boom") }, // leaves the marker that a kill leaves
		} {
			if id == "panic" {
				require.Panics(t, func() { _, _ = d.do(g, id, commitThen(id, end)) })
			} else {
				_, err := d.do(g, id, commitThen(id, end))
				require.ErrorIs(t, err, idem.ErrInterrupted, id)
			}
			for _, g := range []*idem.Guard{g, g, host(t), host(t, idem.WithPolicy(rerun))} {
				_, err := d.do(g, id, mustNotRun(t))
				require.ErrorIs(t, err, idem.ErrInterrupted, id)
				require.ErrorContains(t, err, "committed part of its work", id)
			}
		}

		// The error's advice works.
		_, err := g.Settle(t.Context(), keyOf("error"), idem.NotDone(), "undone")
		require.NoError(t, err)
		require.NoError(t, idemsql.Forget(t.Context(), g, d.DB, keyOf("error")))
		d.place(g, "error", false)

		if d.driver != "sqlite" { // which reports that no transaction is left to commit
			res, err := d.do(g, "success", commitThen("success", func() error { return nil }))
			require.NoError(t, err)
			require.Equal(t, res.Value, d.place(host(t), "success", true))
		}
	})
}

func TestOnlyALockWaitMentionsDB(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		err     error
		mention bool
	}{
		{"serialization", &pgconn.PgError{Code: "40001"}, false},
		{"deadlock", &pgconn.PgError{Code: "40P01"}, false},
		{"lock_timeout", &pgconn.PgError{Code: "55P03"}, true},
		{"MySQL deadlock", &mysql.MySQLError{Number: 1213}, false},
		{"MariaDB snapshot", &mysql.MySQLError{Number: 1020}, false},
		{"MySQL lock wait", &mysql.MySQLError{Number: 1205}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			_, err := newDatabase(t, "sqlite").do(host(t), "k", insertThen("k", func(*sql.Tx) error { return c.err }))
			require.ErrorIs(t, err, c.err)
			require.ErrorContains(t, err, "gave up after 10 tries")
			require.Equal(t, c.mention, strings.Contains(err.Error(), "db instead of tx"), err)
		})
	}
}

func TestUnknownEffectOutsideTheTransactionNeedsAnOperator(t *testing.T) {
	d, g := newDatabase(t, "sqlite"), host(t)
	_, err := d.do(g, "k", insertThen("k", func(*sql.Tx) error { return idem.Unknown(assert.AnError) }))
	require.ErrorIs(t, err, idem.ErrInterrupted)
	_, err = d.do(g, "k", insert("k"))
	require.ErrorIs(t, err, idem.ErrInterrupted)
	require.ErrorIs(t, idemsql.Forget(t.Context(), g, d.DB, keyOf("k")), idem.ErrInterrupted)
	require.Zero(t, d.count("orders")+d.count("idem_markers"))
	d.place(host(t), "k", false) // without a marker, another store knows nothing of the attempt
}

// everythingUnknown must not apply to the errors of idemsql itself, or to conflicts.
var everythingUnknown = idem.WithClassifier(func(error) idem.Outcome { return idem.OutcomeUnknown })

func TestAmbiguousCommit(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		g := host(t, everythingUnknown)
		for _, lostAt := range []string{"commit", "committed"} {
			for _, staysDown := range []bool{false, true} {
				id, committed := fmt.Sprint(lostAt, staysDown), lostAt == "committed"
				var lost atomic.Bool
				flaky := d.hooked(func(step string) error {
					if step == lostAt && lost.CompareAndSwap(false, true) || staysDown && lost.Load() {
						return assert.AnError
					}
					return nil
				})
				res, err := flaky.do(g, id, insert(id))
				receipt := d.place(g, id, committed)
				if committed && !staysDown {
					require.NoError(t, err)
					require.True(t, res.Replayed)
					require.Equal(t, receipt, res.Value)
				} else {
					require.ErrorIs(t, err, assert.AnError)
					require.Equal(t, staysDown, strings.Contains(err.Error(), "outcome is unknown"))
					require.Empty(t, res.Value)
				}
				require.Equal(t, 1, d.count("orders WHERE id = '"+id+"'"))
			}
		}
	})
}

func TestCommitSucceedsWithoutTheGuardsRecord(t *testing.T) {
	d, g := newDatabase(t, "sqlite"), host(t)
	res, err := d.do(g, "k", insertThen("k", func(*sql.Tx) error {
		claim, err := g.Store().Get(t.Context(), keyOf("k"))
		return errors.Join(err, g.Store().Delete(t.Context(), claim.Key, claim.Version))
	}))
	require.NoError(t, err)
	require.Equal(t, res.Value, d.place(g, "k", true))
}

func TestConcurrentDuplicates(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		hosts := []*idem.Guard{host(t), host(t), host(t)}
		for i, level := range []sql.IsolationLevel{sql.LevelDefault, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			if d.driver == "sqlite" {
				d.SetMaxOpenConns(i % 2) // unlimited, or one
			}
			id := fmt.Sprint(i)
			var calls sync.WaitGroup
			var ran atomic.Int32
			var receipts [6]string
			for n := range receipts {
				calls.Go(func() {
					res, err := d.do(hosts[n%3], id, insert(id), idemsql.WithIsolation(level))
					assert.NoError(t, err)
					if receipts[n] = res.Value; !res.Replayed {
						ran.Add(1)
					}
				})
			}
			calls.Wait()
			require.EqualValues(t, 1, ran.Load())
			require.Equal(t, i+1, d.count("orders"))
			for _, receipt := range receipts {
				require.Equal(t, receipts[0], receipt)
			}
		}
	})
}

func TestDeadlocksAndSerializationFailuresAreRetried(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		driver, first string
		level         sql.IsolationLevel
	}{
		{"mysql", "UPDATE accounts SET n = n + 1 WHERE id = %d", sql.LevelDefault},
		{"pgx", "UPDATE accounts SET n = n + 1 WHERE id = %d", sql.LevelDefault},
		{"pgx", "SELECT n FROM accounts WHERE id = %d", sql.LevelSerializable}, // write skew
	} {
		d, g := newDatabase(t, c.driver), host(t, everythingUnknown)
		d.exec("CREATE TABLE accounts (id INT PRIMARY KEY, n INT)")
		d.exec("INSERT INTO accounts VALUES (0, 0), (1, 0)")
		var calls, both sync.WaitGroup
		var runs atomic.Int32
		both.Add(2)
		for i := range 2 {
			meet := sync.OnceFunc(func() { both.Done(); both.Wait() })
			calls.Go(func() {
				_, err := d.do(g, fmt.Sprint(i), insertThen("k", func(tx *sql.Tx) error {
					runs.Add(1)
					_, err := tx.Exec(fmt.Sprintf(c.first, i))
					if meet(); err == nil {
						_, err = tx.Exec(fmt.Sprintf("UPDATE accounts SET n = n + 1 WHERE id = %d", 1-i))
					}
					return err
				}), idemsql.WithIsolation(c.level))
				assert.NoError(t, err, c)
			})
		}
		calls.Wait()
		require.Greater(t, int(runs.Load()), 2, c)
		require.Equal(t, 2, d.count("orders"), c)
	}
}

func TestRetriesOfLockErrorsAreBounded(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		impatient := map[string]string{
			"sqlite": strings.Replace(d.address, "10000", "0", 1),
			"mysql":  d.address + "&innodb_lock_wait_timeout=0",
			"pgx":    d.address + " lock_timeout=1",
		}[d.driver]
		var tries atomic.Int32
		blocked := open(t, d.driver, impatient).hooked(func(step string) error {
			if step == "begin" {
				tries.Add(1)
			}
			return nil
		})
		b := host(t)
		res, err := d.do(host(t), "k", insertThen("k", func(*sql.Tx) error {
			_, err := blocked.do(b, "k", insert("k"))
			assert.ErrorContains(t, err, "gave up after 10 tries")
			return nil
		}))
		require.NoError(t, err)
		require.EqualValues(t, 10, tries.Load())
		require.Equal(t, res.Value, d.place(b, "k", true))
	})
}

func TestGuardRejectsIsolation(t *testing.T) {
	_, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idemsql.WithIsolation(sql.LevelSerializable))
	require.ErrorContains(t, err, "pass it to idemsql.DoTx")
}

func TestSlidingRetentionIsRejected(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		_, err := idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("k"), order{}, insert("k"), idem.WithSlidingRetention())
		require.ErrorIs(t, err, idem.ErrInvalidInput)
		require.Zero(t, d.count("orders"))
	})
}

// Each call comes from another host, so only the marker can answer it.
func TestMarkerReplaysARejectedType(t *testing.T) {
	type payment struct{ Amount big.Int }
	onEach(t, func(t *testing.T, d *database) {
		runs := 0
		for _, opts := range [][]idem.CallOption{{idem.WithLossyJSON()}, nil} {
			_, err := idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("k"), payment{},
				func(context.Context, *sql.Tx) (int, error) { runs++; return 0, nil }, opts...)
			require.NoError(t, err)
		}
		require.Equal(t, 1, runs)
	})
}
