// Package failedcommit tests what a failed COMMIT leaves in the pool. Both SQLite drivers register
// the name "sqlite", so they run these tests from separate packages.
package failedcommit

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

var key = idem.Key{Scope: "order", ID: "a"}

// shop is a database with a single connection, which every statement therefore reuses.
type shop struct {
	t     *testing.T
	db    *sql.DB
	guard *idem.Guard
}

func newShop(t *testing.T, db *sql.DB) shop {
	db.SetMaxOpenConns(1)
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	s := shop{t, db, g}
	s.exec("CREATE TABLE customers (id INTEGER PRIMARY KEY)")
	s.exec("CREATE TABLE purchases (customer INTEGER REFERENCES customers DEFERRABLE INITIALLY DEFERRED)")
	s.exec("INSERT INTO customers VALUES (1)")
	return s
}

func openSQLite(t *testing.T, address string) *sql.DB {
	db, err := sql.Open("sqlite", address+"?_pragma=busy_timeout(0)&_pragma=foreign_keys(1)")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func (s shop) exec(statement string) {
	s.t.Helper()
	_, err := s.db.Exec(statement)
	require.NoError(s.t, err)
}

func count(t *testing.T, db *sql.DB, table string) (n int) {
	t.Helper()
	require.NoError(t, db.QueryRow("SELECT count(*) FROM "+table).Scan(&n))
	return n
}

func (s shop) createTable() error { return idemsql.CreateTable(s.t.Context(), s.db) }

func (s shop) forget() error { return idemsql.Forget(s.t.Context(), s.guard, s.db, key) }

func (s shop) buy() error { return s.buyAs("1", func(*sql.Tx) error { return nil }) }

func (s shop) buyAs(customer string, last func(*sql.Tx) error) error {
	_, err := idemsql.DoTx(s.t.Context(), s.guard, s.db, key, nil, func(ctx context.Context, tx *sql.Tx) (int, error) {
		if _, err := tx.ExecContext(ctx, "INSERT INTO purchases VALUES ("+customer+")"); err != nil {
			return 0, err
		}
		return 0, last(tx)
	})
	return err
}

// SQLite runs all tests on the registered SQLite driver.
func SQLite(t *testing.T) {
	t.Run("busy", busy)
	t.Run("file", func(t *testing.T) {
		Deferred(t, func(t *testing.T) *sql.DB { return openSQLite(t, filepath.Join(t.TempDir(), "shop.db")) })
	})
	t.Run("memory", func(t *testing.T) {
		Deferred(t, func(t *testing.T) *sql.DB { return openSQLite(t, ":memory:") })
	})
}

// busy lets a reader block every commit of a call.
func busy(t *testing.T) {
	for name, call := range map[string]func(shop) error{
		"DoTx": shop.buy, "Forget": shop.forget, "CreateTable": shop.createTable,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "shop.db")
			s, other := newShop(t, openSQLite(t, path)), openSQLite(t, path)
			if name != "CreateTable" {
				require.NoError(t, s.createTable())
			}
			report, err := other.Begin()
			require.NoError(t, err)
			require.NoError(t, report.QueryRow("SELECT count(*) FROM customers").Scan(new(int)))
			err = call(s)
			require.NoError(t, report.Rollback())
			require.ErrorContains(t, err, "database is locked")

			s.exec("INSERT INTO customers VALUES (2)")
			require.Equal(t, 1, count(t, other, "customers WHERE id = 2"))
			require.Zero(t, count(t, other, "purchases"))
			require.NoError(t, call(s))
		})
	}
}

// Deferred lets a commit violate a deferred constraint, in the empty databases that open returns.
func Deferred(t *testing.T, open func(*testing.T) *sql.DB) {
	for name, last := range map[string]func(*sql.Tx) error{
		"DoTx":                  func(*sql.Tx) error { return nil },
		"function that commits": (*sql.Tx).Commit,
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, open(t))
			require.NoError(t, s.createTable())
			err := s.buyAs("99", last)
			require.Regexp(t, "(?i)foreign key", err)
			require.NotErrorIs(t, err, idem.ErrInterrupted)
			require.Zero(t, count(t, s.db, "purchases"))
			require.NoError(t, s.buy())
			require.Equal(t, 1, count(t, s.db, "purchases"))
		})
	}
}
