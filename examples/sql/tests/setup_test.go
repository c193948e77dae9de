// Package tests runs package idemsql against SQLite, MariaDB and PostgreSQL.
package tests

import (
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const sqliteSettings = "?_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)"

func TestMain(m *testing.M) {
	if job := os.Getenv(victimVariable); job != "" {
		victim(job) // never returns, and runs no test
	}
	code := m.Run()
	postgres.stop()
	mariaDB.stop()
	os.Exit(code)
}

// server is started by the first test that needs it.
type server struct {
	init    func(dir string) error
	make    func(dir string) *dbserver.Server
	once    sync.Once
	running *dbserver.Server
	err     error
}

var (
	mariaDB  = &server{init: dbserver.InitMariaDB, make: dbserver.MariaDB}
	postgres = &server{
		init: func(dir string) error { return dbserver.InitPostgres(dir, "") },
		make: func(dir string) *dbserver.Server { return dbserver.Postgres(dir, "fsync=off", "deadlock_timeout=50ms") },
	}
)

func (s *server) dir(t testing.TB) string {
	s.once.Do(func() {
		var dir string
		if dir, s.err = os.MkdirTemp(needs.ReachableTemp(), "idem"); s.err != nil {
			return
		}
		s.running = s.make(dir)
		if s.err = s.init(dir); s.err == nil {
			s.err = s.running.Start()
		}
	})
	require.NoError(t, s.err)
	return s.running.Dir
}

func (s *server) stop() {
	if s.running != nil {
		s.running.Stop()
		_ = os.RemoveAll(s.running.Dir)
	}
}

// database is a test's own database.
type database struct {
	*sql.DB
	t               testing.TB
	driver, address string
}

func emptyDatabase(t testing.TB, driver string) *database {
	name, address := "t"+strings.ToLower(rand.Text()), ""
	switch driver {
	case "sqlite":
		address = filepath.Join(t.TempDir(), "shop.db") + sqliteSettings
	case "mysql":
		dbserver.NeedMariaDB(t)
		open(t, driver, dbserver.MariaDBAddress(mariaDB.dir(t), "")).exec("CREATE DATABASE " + name)
		address = dbserver.MariaDBAddress(mariaDB.dir(t), name) + "?clientFoundRows=true"
	case "pgx":
		dbserver.NeedPostgres(t)
		address = dbserver.PostgresAddress(postgres.dir(t)) + " search_path=" + name
		open(t, driver, address).exec("CREATE SCHEMA " + name)
	}
	return open(t, driver, address)
}

func newDatabase(t testing.TB, driver string) *database {
	d := emptyDatabase(t, driver)
	d.exec("CREATE TABLE orders (id VARCHAR(64), receipt VARCHAR(64))") // only the marker prevents a duplicate
	require.NoError(t, idemsql.CreateTable(t.Context(), d.DB))
	return d
}

func open(t testing.TB, driver, address string) *database {
	db, err := sql.Open(driver, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return &database{db, t, driver, address}
}

func onEach(t *testing.T, test func(*testing.T, *database)) {
	t.Parallel()
	for _, driver := range []string{"sqlite", "mysql", "pgx"} {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			test(t, newDatabase(t, driver))
		})
	}
	for _, mode := range []string{"exec", "simple_protocol"} { // in these, results arrive as text
		t.Run("pgx_"+mode, func(t *testing.T) {
			if mode != "exec" {
				needs.Time(t)
			}
			t.Parallel()
			settings := " bytea_output=escape DateStyle='SQL, DMY' default_query_exec_mode=" + mode
			test(t, open(t, "pgx", newDatabase(t, "pgx").address+settings))
		})
	}
}

func (d *database) exec(query string) {
	d.t.Helper()
	_, err := d.Exec(query)
	require.NoError(d.t, err)
}

func (d *database) number(query string) (n int64) {
	d.t.Helper()
	require.NoError(d.t, d.QueryRow(query).Scan(&n))
	return n
}

func (d *database) count(from string) int { return int(d.number("SELECT count(*) FROM " + from)) }

// host returns a guard on a new file, and so with a new secret.
func host(t testing.TB, opts ...idem.Option) *idem.Guard {
	return hostAt(t, filepath.Join(t.TempDir(), "idem.db"), opts...)
}

func hostAt(t testing.TB, path string, opts ...idem.Option) *idem.Guard {
	g, err := idem.Open(path, opts...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = g.Close() })
	return g
}

type order struct {
	Amount int `json:"amount"`
	Try    int `json:"try"`
}

type work = func(context.Context, *sql.Tx) (string, error)

func keyOf(id string) idem.Key { return idem.Key{Scope: "order", ID: id} }

// insert returns work that inserts a row, and returns a receipt that differs in every run.
func insert(id string) work {
	return func(ctx context.Context, tx *sql.Tx) (string, error) {
		receipt := rand.Text()
		_, err := tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO orders VALUES ('%s', '%s')", id, receipt))
		return receipt, err
	}
}

// insertThen returns work that inserts a row and then calls last.
func insertThen(id string, last func(*sql.Tx) error) work {
	return func(ctx context.Context, tx *sql.Tx) (string, error) {
		receipt, err := insert(id)(ctx, tx)
		if err != nil {
			return "", err
		}
		return receipt, last(tx)
	}
}

func (d *database) do(g *idem.Guard, id string, fn work, opts ...idem.CallOption) (idem.Result[string], error) {
	return idemsql.DoTx(d.t.Context(), g, d.DB, keyOf(id), order{Amount: 5}, fn, opts...)
}

// place requires that the order succeeds, and whether it is replayed.
func (d *database) place(g *idem.Guard, id string, replayed bool, opts ...idem.CallOption) string {
	d.t.Helper()
	res, err := d.do(g, id, insert(id), opts...)
	require.NoError(d.t, err)
	require.Equal(d.t, replayed, res.Replayed)
	return res.Value
}

// hooked calls a function before each step of a connection, and after a commit. The function's error fails the step.
type hooked struct {
	inner   driver.Driver
	address string
	at      func(step string) error
}

func (d *database) hooked(at func(step string) error) *database {
	db := sql.OpenDB(hooked{d.Driver(), d.address, at})
	d.t.Cleanup(func() { _ = db.Close() })
	return &database{db, d.t, d.driver, d.address}
}

func (h hooked) Driver() driver.Driver { return h.inner }

func (h hooked) Connect(context.Context) (driver.Conn, error) {
	conn, err := h.inner.Open(h.address)
	return hookedConn{conn, h.at}, err
}

type hookedConn struct {
	driver.Conn
	at func(string) error
}

func (c hookedConn) Prepare(query string) (driver.Stmt, error) {
	if err := c.at(query); err != nil {
		return nil, err
	}
	if _, postgres := c.Conn.(*stdlib.Conn); postgres {
		query = strings.Replace(query, "?", "$1", 1) // for the statement of package orders
	}
	return c.Conn.Prepare(query)
}

func (c hookedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	if err := c.at("begin"); err != nil {
		return nil, err
	}
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, opts)
	return hookedTx{tx, c.at}, err
}

type hookedTx struct {
	driver.Tx
	at func(string) error
}

func (tx hookedTx) Commit() error {
	if err := tx.at("commit"); err != nil {
		if !errors.Is(err, errStaysOpen) {
			_ = tx.Rollback()
		}
		return err
	}
	if err := tx.Tx.Commit(); err != nil {
		return err
	}
	return tx.at("committed")
}
