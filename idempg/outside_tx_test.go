package idempg_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// outsideWarnings counts the log's warnings about a write outside a transaction.
type outsideWarnings struct{ atomic.Int64 }

func (w *outsideWarnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "outside the running transaction") {
		w.Add(1)
	}
	return len(line), nil
}

// patternCalls prepares a row, a state and a token, and returns calls on them by name.
func patternCalls(t *testing.T, g *idem.Guard, id string) map[string]func(context.Context) error {
	t.Helper()
	stock, err1 := table.New[int](g.Store(), "stock")
	states, err2 := fsm.New(g.Store(), "state", fsm.Definition{
		Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil},
	})
	tokens, err3 := token.New(g.Store(), "form")
	locks, err4 := lock.New(g, "door")
	require.NoError(t, errors.Join(err1, err2, err3, err4))
	row, err1 := stock.Insert(t.Context(), id, 1)
	_, err2 = states.Start(t.Context(), id)
	issued, err3 := tokens.Issue(t.Context(), id)
	require.NoError(t, errors.Join(err1, err2, err3))

	return map[string]func(context.Context) error{
		"Insert":  func(ctx context.Context) error { return onlyError(stock.Insert(ctx, "new "+id, 1)) },
		"Update":  func(ctx context.Context) error { return onlyError(stock.Update(ctx, id, row.Version, 0)) },
		"Delete":  func(ctx context.Context) error { return stock.Delete(ctx, id, row.Version) },
		"Start":   func(ctx context.Context) error { return onlyError(states.Start(ctx, "new "+id)) },
		"Fire":    func(ctx context.Context) error { return onlyError(states.Fire(ctx, id, "PAID", nil)) },
		"Issue":   func(ctx context.Context) error { return onlyError(tokens.Issue(ctx, id)) },
		"Consume": func(ctx context.Context) error { return tokens.Consume(ctx, issued.Value, id) },
		"Get":     func(ctx context.Context) error { return onlyError(stock.Get(ctx, id)) },
		"Lock": func(ctx context.Context) error {
			held, err := locks.TryLock(ctx, id)
			if err != nil {
				return err
			}
			return held.Unlock(ctx)
		},
		"Do": func(ctx context.Context) error {
			work := func(context.Context, *idem.Attempt) (int, error) { return 0, nil }
			return onlyError(idem.Do(ctx, g, idem.Key{Scope: "inner", ID: id}, nil, work, idem.WithKind("table")))
		},
	}
}

func onlyError[T any](_ T, err error) error { return err }

func TestWriteOutsideTransactionWarnsOnce(t *testing.T) {
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	for _, c := range []struct {
		where string
		calls []string
		want  int64
	}{
		{"in DoTx", []string{"Insert", "Update", "Delete", "Start", "Fire", "Issue", "Consume"}, 1},
		{"in DoTx", []string{"Get", "Lock", "Do"}, 0},
		{"in an inbox", []string{"Update", "Delete"}, 1},
		{"afterwards", []string{"Update", "Delete"}, 0},
	} {
		for _, name := range c.calls {
			t.Run(name+" "+c.where, func(t *testing.T) {
				var warnings outsideWarnings
				store := open(t, pool, idempg.Config{Schema: schema, Logger: slog.NewTextHandler(&warnings, nil)})
				g := guardOn(t, store)
				messages, err := idempg.NewInbox(store, "queue", 0)
				require.NoError(t, err)
				for _, id := range []string{t.Name() + "1", t.Name() + "2"} {
					call, key := patternCalls(t, g, id)[name], idem.Key{Scope: "outer", ID: id}
					switch c.where {
					case "in DoTx":
						_, err = idempg.DoTx(t.Context(), g, key, nil, func(ctx context.Context, _ pgx.Tx) (int, error) {
							return 0, call(ctx)
						})
					case "in an inbox":
						_, err = messages.Handle(t.Context(), id, func(ctx context.Context, _ pgx.Tx) error { return call(ctx) })
					case "afterwards":
						var kept context.Context
						_, err = idempg.DoTx(t.Context(), g, key, nil, func(ctx context.Context, _ pgx.Tx) (int, error) {
							kept = context.WithoutCancel(ctx)
							return 0, nil
						})
						require.NoError(t, err)
						err = call(kept)
					}
					require.NoError(t, err)
				}
				require.Equal(t, c.want, warnings.Load())
			})
		}
	}
}
