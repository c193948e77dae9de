package tests

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

func TestTimeoutIsReportedAsTimeout(t *testing.T) {
	t.Parallel()
	healthy, g := newDatabase(t, "sqlite"), host(t)
	interrupted := errors.New("interrupted") // a driver's report of a cancelled context
	failures := []error{
		interrupted, context.DeadlineExceeded, os.ErrDeadlineExceeded,
		&pgconn.PgError{Code: "57014"}, &mysql.MySQLError{Number: 1969}, mysql.ErrInvalidConn,
	}
	calls := map[string]func(context.Context, *database) error{
		"CreateTable": func(ctx context.Context, d *database) error { return idemsql.CreateTable(ctx, d.DB) },
		"Forget":      func(ctx context.Context, d *database) error { return idemsql.Forget(ctx, g, d.DB, keyOf("k")) },
		"DoTx": func(ctx context.Context, d *database) error {
			_, err := idemsql.DoTx(ctx, g, d.DB, keyOf("k"), nil, mustNotRun(t))
			return err
		},
	}
	for name, call := range calls {
		for _, statement := range []string{"version()", "sqlite_version()", "WHERE 1 = 0"} {
			for _, failure := range failures {
				ctx, cancel := context.WithCancel(t.Context())
				want, onFailure := failure, func() {}
				if errors.Is(failure, interrupted) {
					want, onFailure = context.Canceled, cancel
				}
				err := call(ctx, healthy.hooked(func(step string) error {
					if !strings.Contains(step, statement) {
						return nil
					}
					onFailure()
					return failure
				}))
				cancel()
				require.ErrorIs(t, err, want, "%s at %s", name, statement)
				require.NotRegexp(t, "is missing|is not SQLite", err.Error(), "%s at %s", name, statement)
			}
		}
	}
}

func TestTimeoutDoesNotRepeatTheTableCheck(t *testing.T) {
	t.Parallel()
	checks := 0
	d := newDatabase(t, "sqlite").hooked(func(step string) error {
		if strings.Contains(step, "WHERE 1 = 0") {
			checks++
		}
		if step == "begin" {
			return context.DeadlineExceeded
		}
		return nil
	})
	g, err := idem.New(host(t).Store()) // without a janitor, which also checks the table
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	for _, id := range []string{"first", "second"} {
		_, err := d.do(g, id, mustNotRun(t))
		require.ErrorIs(t, err, context.DeadlineExceeded)
	}
	require.Equal(t, 1, checks)
}
