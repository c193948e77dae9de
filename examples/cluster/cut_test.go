package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/stores/confirm"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

var layers = map[string]layer{
	"alone": unwrapped, "behind tiered": behindTiered, "as the old store": movingOut, "as the new store": movingIn,
}

func behindTiered(t *testing.T, servers [2]idem.Store) (wrapped [2]idem.Store) {
	front := idem.NewMemoryStore(idem.MemoryConfig{})
	for i, back := range servers {
		var err error
		wrapped[i], err = tiered.New(front, back, tiered.Config{Timeout: time.Minute})
		require.NoError(t, err)
	}
	return wrapped
}

func movingOut(t *testing.T, servers [2]idem.Store) (wrapped [2]idem.Store) {
	to := fileFor(t, servers[0])
	for i, from := range servers {
		var err error
		wrapped[i], err = migrate.Move(t.Context(), from, to)
		require.NoError(t, err)
	}
	return wrapped
}

func movingIn(t *testing.T, servers [2]idem.Store) [2]idem.Store {
	from := fileFor(t, servers[0])
	first, err := migrate.Move(t.Context(), from, servers[0])
	require.NoError(t, err)
	goOn(t, from, first, migrate.Moving)
	second, err := migrate.Move(t.Context(), from, servers[1])
	require.NoError(t, err)
	return [2]idem.Store{first, second}
}

func fileFor(t *testing.T, server idem.Store) idem.Store {
	config := idem.BoltConfig{Secret: server.(idem.SecretKeeper).Secret()}
	file, err := idem.OpenBoltStore(t.Context(), filepath.Join(t.TempDir(), "idem.db"), config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	return file
}

// Whichever request loses its connection, each effect happens once and no key is blocked.
func TestCutConnection(t *testing.T) {
	needs.Time(t)
	group := together{t: t}
	defer group.Wait()
	for _, engine := range serverEngines {
		for name, wrap := range layers {
			group.run(engine+" "+name, func(t *testing.T) {
				r := newRig(t, startSite(t, engine), wrap, 0)
				_, hasTransactions := r.far.Store().(*idempg.Store)
				for name, p := range patterns {
					if hasTransactions || !p.transaction {
						t.Run(name, func(t *testing.T) { r.cutEveryRequest(t, p) })
					}
				}
			})
		}
	}
}

func (r *rig) cutEveryRequest(t *testing.T, p pattern) {
	for _, applied := range []bool{false, true} {
		for _, rival := range []bool{false, true} {
			t.Run(fmt.Sprintf("applied=%t,rival=%t", applied, rival), func(t *testing.T) {
				n := 1
				for r.cutRequest(t, p, n, applied, rival) {
					n++
				}
				require.Greater(t, n, 1, "no connection was cut")
			})
		}
	}
}

// cutRequest runs a trial, and reports whether it had an nth request to cut.
func (r *rig) cutRequest(t *testing.T, p pattern, n int, applied, rival bool) bool {
	far, near := r.try(t, p)
	callers := []*caller{far}
	cut := forwarder.Cut{At: far.request(n), Applied: applied}
	if rival {
		callers = append(callers, near)
		cut.Meanwhile = func() { _ = near.order(t.Context()) } // it may find the key in progress
	}
	var first error
	wasCut := r.network.CutDuring(cut, func() { first = far.order(t.Context()) })
	for _, c := range callers {
		assert.NoError(t, c.order(t.Context()), "the retry after request %d gave: %v", n, first)
	}
	want := 1
	if p.perCaller {
		want = len(callers)
	}
	assert.Equal(t, want, near.effects(t), "effects after request %d gave: %v", n, first)
	return wasCut
}

// A row remembers 42 writes. After that many others, an Update blocks its key and does not guess.
func TestCutUpdateOfBusyRow(t *testing.T) {
	needs.Time(t)
	for _, engine := range serverEngines {
		r := newRig(t, startSite(t, engine), unwrapped, 0)
		r.warmUp(t)
		for later, want := range map[int]error{41: nil, 42: idem.ErrInterrupted, 50: idem.ErrInterrupted} {
			t.Run(fmt.Sprint(engine, " ", later), func(t *testing.T) {
				far, near := r.try(t, patterns["Update"])
				cut := forwarder.Cut{At: far.request(healthyRequests["Update"].first), Applied: true, Meanwhile: func() {
					for range later {
						assert.NoError(t, near.update(t.Context()))
					}
				}}
				require.True(t, r.network.CutDuring(cut, func() { _ = far.order(t.Context()) }))
				require.ErrorIs(t, far.order(t.Context()), want)
				require.Equal(t, later+1, near.effects(t))
			})
		}
	}
}

// A write that PostgreSQL has rejected is not resent, and leaves the key free.
func TestRejectedUpdate(t *testing.T) {
	needs.Time(t)
	at := startSite(t, "postgresql")
	_, err := newRig(t, at, unwrapped, 0).sql.Exec(t.Context(), "ALTER ROLE idem SET lock_timeout = '50ms'")
	require.NoError(t, err)
	r := newRig(t, at, unwrapped, 0) // only new connections have the setting
	far, near := r.try(t, patterns["Update"])
	tx, err := r.sql.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), "SELECT FROM idem.records FOR UPDATE")
	var failure error
	requests := far.requestsOf(func() { failure = far.order(t.Context()) })
	require.NoError(t, errors.Join(err, tx.Rollback(t.Context())))

	var rejection *pgconn.PgError
	require.ErrorAs(t, failure, &rejection)
	require.Equal(t, "55P03", rejection.Code)
	require.Equal(t, healthyRequests["Update"].first, requests)
	require.NoError(t, far.order(t.Context()))
	require.Equal(t, 1, near.effects(t))
}

// A write that has reached no server is not in doubt, so a deadline ends it without a resend.
func TestUnsentWriteIsNotInDoubt(t *testing.T) {
	needs.Time(t)
	for _, name := range []string{"postgresql", "redis"} {
		t.Run(name, func(t *testing.T) {
			pair := startPair(t, name)
			store := pair.open(t)
			mails, err := debounce.New(store, "mail", time.Hour)
			require.NoError(t, err)
			pair.leader().end()
			_, err = store.Get(t.Context(), idem.Key{Scope: "mail", ID: "ada"}) // it uses up the dead connections
			require.Error(t, err)

			ctx, cancel := context.WithTimeout(t.Context(), storeTimeout/2)
			defer cancel()
			_, err = mails.Allow(ctx, "ada")
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.NotErrorIs(t, err, confirm.ErrUnconfirmed)
		})
	}
}
