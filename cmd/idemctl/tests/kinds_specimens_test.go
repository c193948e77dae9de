//go:build unix

package tests

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/saga"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// repeat uses a record through the API of its pattern, as a retry would, and returns the effects.
type repeat func(*idem.Guard) (effects string)

// specimen is one kind of record in one state.
type specimen struct {
	name string // also its scope
	kind string // of the record that commands name
	// create writes the record.
	create func(t *testing.T, g *idem.Guard, scope string) repeat

	intact  string // the effects of a repeat if the record is unchanged
	deleted string // the same if it is gone
	warning string // what purge says about it

	data       bool // it is not an idempotency key
	processing bool
	// resolved has the effects of a repeat after each flag of resolve that accepts the record.
	resolved map[string]string
}

const runsAgain = "A deleted key runs again"

var errDown = errors.New("down")

var specimens = []specimen{
	{name: "completed", kind: "func", create: functionEnding(nil), deleted: "work", warning: runsAgain},
	{name: "failed", kind: "func", create: functionEnding(idem.Permanent(errDown)), deleted: "work", warning: runsAgain},
	{
		name: "interrupted", kind: "func", create: functionEnding(idem.Unknown(errDown)), deleted: "work", warning: runsAgain,
		resolved: map[string]string{"--completed": "", "--failed": "", "--retry": "work"},
	},
	{
		name: "steps", kind: "func", create: failedAfterSteps, intact: "ship", deleted: "reserve charge ship", warning: runsAgain,
		resolved: map[string]string{"--completed": "", "--failed": "", "--retry": "ship"},
	},
	{
		name: "saga", kind: "func", create: undoingSaga, intact: "release", deleted: "reserve charge refund release", warning: runsAgain,
		resolved: map[string]string{"--completed": "", "--failed": "", "--retry": "release"},
	},
	{name: "message", kind: "inbox", create: handledMessage, deleted: "work", warning: runsAgain},
	{name: "unused-token", kind: "token", create: tokenUsed(0), intact: "accepted", warning: "rejected as unknown", data: true, processing: true},
	{name: "used-token", kind: "token", create: tokenUsed(1), warning: "rejected as unknown", data: true},
	{name: "row", kind: "table", create: tableRow, intact: "read", deleted: "inserted", warning: "no retry brings it back", data: true},
	{name: "unique", kind: "table.unique", create: tableRow, intact: "read", deleted: "read inserted", warning: "inserted twice", data: true},
	{name: "machine", kind: "fsm", create: paidOrder, deleted: "paid", warning: "loses its state", data: true},
	{name: "debounce", kind: "debounce", create: debounced, deleted: "allowed", warning: "lets the next call through", data: true},
	{name: "intent", kind: "intent", create: openIntent, deleted: "new key", warning: "gets a new key", data: true, processing: true},
	{name: heldLock, kind: "lock", create: holdLockOpen, deleted: "locked", warning: "lock is free", data: true, processing: true},
}

// heldLock is the only specimen under which an attempt runs.
const heldLock = "lock"

// effectLog collects effects.
type effectLog []string

func (l *effectLog) addIf(happened bool, effect string) {
	if happened {
		*l = append(*l, effect)
	}
}

// step returns a function that has an effect.
func (l *effectLog) step(effect string) func(context.Context) (int, error) {
	return func(context.Context) (int, error) {
		*l = append(*l, effect)
		return 0, nil
	}
}

// logged turns a use of a pattern into a repeat.
func logged(use func(*idem.Guard, *effectLog)) repeat {
	return func(g *idem.Guard) string {
		var log effectLog
		use(g, &log)
		return strings.Join(log, " ")
	}
}

// calledOnce makes a first call of a function, which must have the given effects. A repeat is a later call.
func calledOnce(t *testing.T, g *idem.Guard, scope, effects string, fn func(ctx context.Context, a *idem.Attempt, log *effectLog, first bool) (int, error)) repeat {
	t.Helper()
	call := func(first bool) repeat {
		return logged(func(g *idem.Guard, log *effectLog) {
			_, _ = idem.Do(t.Context(), g, idem.Key{Scope: scope, ID: "1"}, "input", // only the effects count
				func(ctx context.Context, a *idem.Attempt) (int, error) { return fn(ctx, a, log, first) })
		})
	}
	require.Equal(t, effects, call(true)(g))
	return call(false)
}

func functionEnding(result error) func(*testing.T, *idem.Guard, string) repeat {
	return func(t *testing.T, g *idem.Guard, scope string) repeat {
		t.Helper()
		return calledOnce(t, g, scope, "work", func(_ context.Context, _ *idem.Attempt, log *effectLog, _ bool) (int, error) {
			*log = append(*log, "work")
			return 0, result
		})
	}
}

func failedAfterSteps(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	return calledOnce(t, g, scope, "reserve charge", func(ctx context.Context, a *idem.Attempt, log *effectLog, first bool) (int, error) {
		for _, name := range []string{"reserve", "charge"} {
			if _, err := idem.Step(ctx, a, name, log.step(name)); err != nil {
				return 0, err
			}
		}
		if first {
			return 0, errDown
		}
		return idem.Step(ctx, a, "ship", log.step("ship"))
	})
}

// undoingSaga leaves a saga whose last compensation has failed.
func undoingSaga(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	return calledOnce(t, g, scope, "reserve charge refund", func(ctx context.Context, a *idem.Attempt, log *effectLog, first bool) (int, error) {
		return saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
			for _, names := range [][2]string{{"reserve", "release"}, {"charge", "refund"}} {
				_, err := saga.Step(ctx, s, names[0], log.step(names[0]), func(context.Context, int) error {
					if first && names[1] == "release" {
						return errDown
					}
					*log = append(*log, names[1])
					return nil
				})
				if err != nil {
					return 0, err
				}
			}
			return 0, idem.Permanent(errDown)
		})(ctx, a)
	})
}

func handledMessage(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	handle := logged(func(g *idem.Guard, log *effectLog) {
		in, err := inbox.New(g, scope)
		require.NoError(t, err)
		_, err = in.Handle(t.Context(), "1", func(context.Context, *idem.Tx) error {
			*log = append(*log, "work")
			return nil
		})
		require.NoError(t, err)
	})
	require.Equal(t, "work", handle(g))
	return handle
}

func tokenUsed(times int) func(*testing.T, *idem.Guard, string) repeat {
	return func(t *testing.T, g *idem.Guard, scope string) repeat {
		t.Helper()
		tokens, err := token.New(g.Store(), scope)
		require.NoError(t, err)
		issued, err := tokens.Issue(t.Context(), "")
		require.NoError(t, err)
		for range times {
			require.NoError(t, tokens.Consume(t.Context(), issued.Value, ""))
		}
		return logged(func(g *idem.Guard, log *effectLog) {
			for range 2 {
				log.addIf(tokens.On(g.Store()).Consume(t.Context(), issued.Value, "") == nil, "accepted")
			}
		})
	}
}

// tableRow inserts a row. A repeat reads it, and tries to insert its unique value into another row.
func tableRow(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	users, err := table.New[string](g.Store(), scope, table.WithUnique("name", func(name string) string { return name }))
	require.NoError(t, err)
	inserted, err := users.Insert(t.Context(), "1", "ann")
	require.NoError(t, err)
	return logged(func(g *idem.Guard, log *effectLog) {
		row, err := users.On(g.Store()).Get(t.Context(), "1")
		log.addIf(err == nil && row.Value == "ann" && row.Version == inserted.Version, "read")
		_, err = users.On(g.Store()).Insert(t.Context(), "2", "ann")
		log.addIf(!errors.Is(err, table.ErrDuplicate), "inserted")
	})
}

func paidOrder(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	orders, err := fsm.New(g.Store(), scope, fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}})
	require.NoError(t, err)
	pay := logged(func(g *idem.Guard, log *effectLog) {
		order, err := orders.On(g.Store()).Start(t.Context(), "1")
		require.NoError(t, err)
		_, err = orders.On(g.Store()).Fire(t.Context(), "1", "PAID", nil)
		require.NoError(t, err)
		log.addIf(order.State == "NEW", "paid")
	})
	require.Equal(t, "paid", pay(g))
	return pay
}

func debounced(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	allow := logged(func(g *idem.Guard, log *effectLog) {
		d, err := debounce.New(g.Store(), scope, time.Hour)
		require.NoError(t, err)
		decision, err := d.Allow(t.Context(), "1")
		require.NoError(t, err)
		log.addIf(decision.Allowed, "allowed")
	})
	require.Equal(t, "allowed", allow(g))
	return allow
}

func openIntent(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	begin := func(g *idem.Guard) string {
		intents, err := idemhttp.NewIntents(g.Store(), scope)
		require.NoError(t, err)
		intent, err := intents.Begin(t.Context(), "1")
		require.NoError(t, err)
		return intent.Key
	}
	first := begin(g)
	return logged(func(g *idem.Guard, log *effectLog) { log.addIf(begin(g) != first, "new key") })
}

// holdLockOpen holds a lock until the test ends.
func holdLockOpen(t *testing.T, g *idem.Guard, scope string) repeat {
	t.Helper()
	try := func(g *idem.Guard) bool {
		locks, err := lock.New(g, scope, lock.WithTTL(time.Hour))
		require.NoError(t, err)
		held, err := locks.TryLock(t.Context(), "1")
		if errors.Is(err, lock.ErrHeld) {
			return false
		}
		require.NoError(t, err)
		t.Cleanup(func() { _ = held.Unlock(context.WithoutCancel(t.Context())) }) // a purge may have taken it
		return true
	}
	require.True(t, try(g))
	return logged(func(g *idem.Guard, log *effectLog) { log.addIf(try(g), "locked") })
}

// keyIn finds the key of the specimen's record.
func (s *specimen) keyIn(t *testing.T, store idem.Store) string {
	t.Helper()
	var keys []string
	for rec, err := range store.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		scope := strings.TrimPrefix(rec.Key.Scope, "inbox:")
		if rec.BuiltinKind() == s.kind && strings.HasPrefix(scope, s.name) {
			keys = append(keys, rec.Key.String())
		}
	}
	require.Len(t, keys, 1, s.name)
	return keys[0]
}
