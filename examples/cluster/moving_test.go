package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// What docs/moving.md links to: the service before the move, and in the two releases of it.

func runOnFile(ctx context.Context) error {
	guard, err := idem.Open("payments.db", idem.WithPolicy(idem.Payments))
	if err != nil {
		return err
	}
	defer guard.Close()
	return servePayments(ctx, guard)
}

func runWhileMoving(ctx context.Context, pool *pgxpool.Pool) error {
	file, err := idem.OpenBoltStore(ctx, "payments.db", idem.BoltConfig{})
	if err != nil {
		return err
	}
	defer file.Close()
	if err := idempg.Migrate(ctx, pool, ""); err != nil {
		return err
	}
	postgres, err := idempg.Open(ctx, pool, idempg.Config{Secret: file.Secret()})
	if err != nil {
		return err
	}
	defer postgres.Close()
	records, err := migrate.Move(ctx, file, postgres)
	if err != nil {
		return err
	}
	guard, err := idem.Start(records, idem.WithPolicy(idem.Payments))
	if err != nil {
		return err
	}
	defer guard.Close()
	moved := make(chan struct{})
	go func() {
		defer close(moved)
		if err := moveRecords(ctx, records); err != nil {
			slog.Error("not all records have moved, the next start resumes the copy", "error", err)
		}
	}()
	err = servePayments(ctx, guard) // until ctx ends
	<-moved
	return err
}

func moveRecords(ctx context.Context, records *migrate.Store) error {
	if err := records.Switch(ctx); err != nil {
		return err
	}
	return records.Copy(ctx, func(done, all int64) { slog.Info("records move", "done", done, "of", all) })
}

func runMoved(ctx context.Context, pool *pgxpool.Pool) error {
	records, err := idempg.Open(ctx, pool, idempg.Config{})
	if err != nil {
		return err
	}
	defer records.Close()
	guard, err := idem.Start(records, idem.WithPolicy(idem.Payments))
	if err != nil {
		return err // idem.ErrElsewhere while some are still in the file
	}
	defer guard.Close()
	return servePayments(ctx, guard)
}

// outside is what the outside world knows of servePayments.
var outside struct {
	charges int
	form    string // a token that was used
	fence   uint64
	serving func() // called when all of this is done and records still move
}

// servePayments is written for idem.Open. It does the same work in every release: once. While records move it serves until they have.
func servePayments(ctx context.Context, guard *idem.Guard) error {
	_, err := idem.Do(ctx, guard, idem.Key{Scope: "charge", ID: "order-17"}, 120, func(context.Context, *idem.Attempt) (string, error) {
		outside.charges++
		return "receipt", nil
	})
	if err := errors.Join(err, keepOrder(ctx, guard), useForm(ctx, guard), writeReport(ctx, guard)); err != nil {
		return err
	}
	if moving, ok := guard.Store().(*migrate.Store); ok {
		outside.serving()
		for moving.Phase() != migrate.Moved && ctx.Err() == nil {
			pause(ctx, 10*time.Millisecond)
		}
	}
	return nil
}

func keepOrder(ctx context.Context, guard *idem.Guard) error {
	orders, err := table.New[int](guard.Store(), "orders")
	if err != nil {
		return err
	}
	row, err := orders.Insert(ctx, "order-17", 120)
	if err == nil && row.Existing != (outside.form != "") {
		err = fmt.Errorf("the order is there: %t", row.Existing)
	}
	return err
}

func useForm(ctx context.Context, guard *idem.Guard) error {
	tokens, err := token.New(guard.Store(), "order-form")
	if err != nil {
		return err
	}
	if outside.form != "" {
		if err := tokens.Consume(ctx, outside.form, "alice"); !errors.Is(err, token.ErrUsed) {
			return fmt.Errorf("the form is submitted again: %w", err)
		}
		return nil
	}
	issued, err := tokens.Issue(ctx, "alice")
	outside.form = issued.Value
	return errors.Join(err, tokens.Consume(ctx, issued.Value, "alice"))
}

func writeReport(ctx context.Context, guard *idem.Guard) error {
	locks, err := lock.New(guard, "reports")
	if err != nil {
		return err
	}
	held, err := locks.Lock(ctx, "2026-12")
	if err != nil {
		return err
	}
	if held.Fence() <= outside.fence {
		err = fmt.Errorf("the fence is %d after %d", held.Fence(), outside.fence)
	}
	outside.fence = held.Fence()
	return errors.Join(err, held.Unlock(ctx))
}

// TestMovingGuide runs the code of docs/moving.md, one release after the other, and then an earlier one, which somebody goes back to. The
// program itself stays as it was.
func TestMovingGuide(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	guide, err := os.ReadFile("../../docs/moving.md")
	require.NoError(t, err)
	for _, function := range []string{"runWhileMoving", "moveRecords", "runMoved"} {
		require.Contains(t, string(guide), "`"+function+"`")
	}

	pool, err := pgxpool.New(t.Context(), dbserver.PostgresAddress(startPair(t, "postgresql").leader().dir))
	require.NoError(t, err)
	defer pool.Close()
	t.Chdir(t.TempDir())
	require.NoError(t, runOnFile(t.Context()))
	cutOff, stop := context.WithCancel(t.Context())
	defer stop()
	outside.serving = stop
	require.NoError(t, runWhileMoving(cutOff, pool))
	require.ErrorIs(t, runMoved(t.Context(), pool), idem.ErrElsewhere)
	require.NoError(t, runWhileMoving(t.Context(), pool))
	require.NoError(t, runMoved(t.Context(), pool))
	require.ErrorIs(t, runOnFile(t.Context()), idem.ErrElsewhere)
	require.Equal(t, 1, outside.charges)
}
