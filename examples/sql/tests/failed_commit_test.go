package tests

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/sql/internal/failedcommit"
	"github.com/idembolt/idem/idemsql"
)

// errStaysOpen makes a hooked commit fail without ending its transaction.
var errStaysOpen = errors.New("the commit failed, and the transaction is still open")

func TestFailedCommit(t *testing.T) {
	t.Parallel()
	t.Run("sqlite", failedcommit.SQLite)
	t.Run("pgx", func(t *testing.T) {
		failedcommit.Deferred(t, func(t *testing.T) *sql.DB { return emptyDatabase(t, "pgx").DB })
	})
}

func TestFailedCommitThatStaysOpen(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		failing := d.hooked(func(step string) error {
			if step == "commit" {
				return errStaysOpen
			}
			return nil
		})
		failing.SetMaxOpenConns(1)
		g := host(t)
		_, err := failing.do(g, "k", insert("k"))
		require.ErrorIs(t, err, errStaysOpen)
		failing.exec("INSERT INTO orders VALUES ('after DoTx', '')")
		require.Equal(t, 1, d.count("orders"))

		require.ErrorIs(t, idemsql.Forget(t.Context(), g, failing.DB, keyOf("k")), errStaysOpen)
		failing.exec("INSERT INTO orders VALUES ('after Forget', '')")
		require.Equal(t, 2, d.count("orders"))
	})
}

func TestBeginPassesOverBrokenConnections(t *testing.T) {
	t.Parallel()
	const idle = 5
	var broken atomic.Int32
	d := newDatabase(t, "sqlite").hooked(func(step string) error {
		if step == "begin" && broken.Add(-1) >= 0 {
			return driver.ErrBadConn
		}
		return nil
	})
	d.SetMaxIdleConns(idle)
	var conns []*sql.Conn
	for range idle {
		conn, err := d.Conn(t.Context())
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		require.NoError(t, conn.Close())
	}
	g, err := idem.New(host(t).Store()) // without a janitor, which also takes connections
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	broken.Store(idle)
	d.place(g, "k", false)

	broken.Store(100) // new connections are broken too
	_, err = d.do(g, "other", mustNotRun(t))
	require.ErrorIs(t, err, driver.ErrBadConn)
}
