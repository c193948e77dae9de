package tests

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record compiles this file against each release that has idemsql, without the other tests.

func upgradeDatabase(t *testing.T, path string) *sql.DB {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	require.NoError(t, idemsql.CreateTable(t.Context(), db))
	return db
}

// replayMarkers calls replay for copies of the fixtures in dir: with the guard's file, and after that file was lost.
func replayMarkers(t *testing.T, dir string, replay func(stored.Cases, *testing.T, *idem.Guard, string)) {
	empty := filepath.Join(t.TempDir(), "db")
	stored.Create(t, empty)
	for name, file := range map[string]string{"kept": stored.Unpack(t, dir+"killed.db"), "lost": empty} {
		t.Run(name, func(t *testing.T) {
			db := upgradeDatabase(t, stored.Unpack(t, dir+"shop.db"))
			replay(upgradeCases(db), t, stored.Open(t, file), dir+name+".json")
		})
	}
}

// upgradeCases require that the writer is killed afterwards: the last one leaves a transaction open.
func upgradeCases(db *sql.DB) stored.Cases {
	type purchase struct {
		Item  string `json:"item"`
		Cents int64  `json:"cents"`
	}
	return stored.Cases{
		"input-nil":    marker(db, "receipt", nil, nil, 0),
		"input-struct": marker(db, "receipt", nil, purchase{"<é>", 1999}, purchase{"<é>", 5}),
		"key-é:%":      marker(db, "receipt", nil, 1),
		"value-bytes":  marker(db, []byte{0, 255}, nil, 1),
		"value-large":  marker(db, strings.Repeat("large ", 5000), nil, 1),
		"value-struct": marker(db, purchase{"<é>", 1<<53 + 1}, nil, 1),
		"work-failed":  marker(db, "", idem.Permanent(errors.New("sold out")), 1),
		"work-killed":  killedTransaction(db),
	}
}

// marker stores the outcome for the first input. A replay passes every input.
func marker[T any](db *sql.DB, value T, failure error, inputs ...any) func(*stored.Run) {
	return func(r *stored.Run) {
		for _, input := range inputs {
			ran := false
			res, err := idemsql.DoTx(r.Context(), r.Guard, db, r.Key, input, func(ctx context.Context, tx *sql.Tx) (T, error) {
				ran = true
				_, err := tx.ExecContext(ctx, "INSERT INTO orders VALUES (?, ?)", r.Key.ID, r.Effect())
				require.NoError(r, err)
				return value, failure
			})
			if r.Writing {
				require.Equal(r, failure != nil, err != nil, "%v", err)
				return
			}
			r.Observe("ran:", ran, "replayed:", res.Replayed, res.Value, res.Record.Error, err)
		}
		observeOrders(r, db)
	}
}

// killedTransaction leaves a record in progress without a marker. Its work runs again without an operator.
func killedTransaction(db *sql.DB) func(*stored.Run) {
	return func(r *stored.Run) {
		policy := idem.API
		policy.Lease = 2 * time.Second // a replay may have to wait until it expires
		reached := make(chan error)
		go func() {
			_, err := idemsql.DoTx(context.Background(), r.Guard, db, r.Key, 1, func(ctx context.Context, tx *sql.Tx) (int, error) {
				_, err := tx.ExecContext(ctx, "INSERT INTO orders VALUES (?, ?)", r.Key.ID, r.Effect())
				if r.Writing {
					reached <- err
					select {} // until the process is killed
				}
				return 0, err
			}, idem.WithPolicy(policy), idem.WithWait(time.Minute))
			reached <- err
		}()
		r.Observe(<-reached)
		observeOrders(r, db)
	}
}

func observeOrders(r *stored.Run, db *sql.DB) {
	var effects sql.NullString
	require.NoError(r, db.QueryRowContext(r.Context(), "SELECT group_concat(effect) FROM orders WHERE id = ?", r.Key.ID).Scan(&effects))
	r.Observe("orders:", effects.String)
}
