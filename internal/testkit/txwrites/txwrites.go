// Package txwrites checks that packages table, fsm and token write nothing that would survive the
// rollback of a running transaction. Every kind of transaction runs the same table.
package txwrites

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// Transact runs fn in a new transaction, with its context and, if it has one, its tx.Records().
type Transact func(ctx context.Context, id string, fn func(ctx context.Context, records idem.Store) error) error

// data is a row, a state and a token, all of which have the same ID.
type data struct {
	id      string
	stock   *table.Table[int]
	version uint64
	states  *fsm.Machine
	tokens  *token.Tokens
	issued  token.Token
}

func onlyError[T any](_ T, err error) error { return err }

// writes can each succeed once.
func (d *data) writes() map[string]func(context.Context, idem.Store) error {
	return map[string]func(context.Context, idem.Store) error{
		"Insert": func(ctx context.Context, s idem.Store) error {
			return onlyError(d.stock.On(s).Insert(ctx, d.id+"-new", 1))
		},
		"Update": func(ctx context.Context, s idem.Store) error {
			return onlyError(d.stock.On(s).Update(ctx, d.id, d.version, 0))
		},
		"Delete": func(ctx context.Context, s idem.Store) error { return d.stock.On(s).Delete(ctx, d.id, d.version) },
		"Import": func(ctx context.Context, s idem.Store) error {
			return onlyError(d.stock.On(s).Import(ctx, maps.All(map[string]int{d.id + "-new": 1})))
		},
		"Start": func(ctx context.Context, s idem.Store) error {
			return onlyError(d.states.On(s).Start(ctx, d.id+"-new"))
		},
		"Fire": func(ctx context.Context, s idem.Store) error {
			return onlyError(d.states.On(s).Fire(ctx, d.id, "PAID", nil))
		},
		"Issue": func(ctx context.Context, s idem.Store) error { return onlyError(d.tokens.On(s).Issue(ctx, d.id)) },
		"Consume": func(ctx context.Context, s idem.Store) error {
			return d.tokens.On(s).Consume(ctx, d.issued.Value, d.id)
		},
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newData(t *testing.T, store idem.Store) *data {
	t.Helper()
	stock, stockErr := table.New[int](store, "stock")
	states, statesErr := fsm.New(store, "state", fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}})
	tokens, tokensErr := token.New(store, "form")
	must(t, stockErr, statesErr, tokensErr)
	id := rand.Text()
	row, rowErr := stock.Insert(t.Context(), id, 1)
	issued, issueErr := tokens.Issue(t.Context(), id)
	must(t, rowErr, issueErr, onlyError(states.Start(t.Context(), id)))
	return &data{id: id, stock: stock, version: row.Version, states: states, tokens: tokens, issued: issued}
}

// Check runs every write in transactions, on data that it keeps in the store.
func Check(t *testing.T, store idem.Store, transact Transact) {
	t.Helper()
	for name := range new(data).writes() {
		t.Run(name+" is rejected until the transaction has ended", func(t *testing.T) {
			d := newData(t, store)
			write := d.writes()[name]
			later := make(chan context.Context, 1)
			err := transact(t.Context(), d.id, func(ctx context.Context, _ idem.Store) error {
				later <- context.WithoutCancel(ctx)
				return write(ctx, store)
			})
			if !errors.Is(err, idem.ErrInvalidInput) || !errors.Is(err, rules.ErrMisuse) || inbox.IsFinal(err) {
				t.Fatalf("the transaction returned %v, want a misuse that is not final", err)
			}
			must(t, write(<-later, store))
		})
		t.Run(name+" joins the transaction, or uses the outer context", func(t *testing.T) {
			d := newData(t, store)
			write := d.writes()[name]
			must(t, transact(t.Context(), d.id, func(ctx context.Context, records idem.Store) error {
				if err := errors.Join(onlyError(d.stock.Get(ctx, d.id)), onlyError(d.states.Get(ctx, d.id))); err != nil {
					return err
				}
				if records == nil {
					return write(t.Context(), store) //nolint:contextcheck // the outer context is under test
				}
				return write(ctx, records)
			}))
		})
	}
}
