package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// rig is two processes on one server. Only the far one is behind the forwarder.
type rig struct {
	far, near *idem.Guard
	network   *forwarder.Forwarder
	sql       *pgxpool.Pool // nil for Redis
}

// layer returns the stores that two processes build on their stores of one server.
type layer func(t *testing.T, servers [2]idem.Store) [2]idem.Store

func unwrapped(_ *testing.T, servers [2]idem.Store) [2]idem.Store { return servers }

// newRig has the far process wait for the given number of Redis replicas.
func newRig(t *testing.T, at site, wrap layer, replicas int) *rig {
	far, network := at.distant(t, 0)
	both := wrap(t, [2]idem.Store{far.openPatient(t, replicas), at.openPatient(t, 0)})
	r := &rig{far: guardOn(t, both[0]), near: guardOn(t, both[1]), network: network}
	if at.engine == "postgresql" {
		var err error
		r.sql, err = pgxpool.New(t.Context(), dbserver.PostgresAddress(at.dir))
		require.NoError(t, err)
		t.Cleanup(r.sql.Close)
		_, err = r.sql.Exec(t.Context(), "CREATE TABLE IF NOT EXISTS public.effects (scope text)")
		require.NoError(t, err)
	}
	return r
}

// openPatient returns a store in which a busy machine causes no timeout.
func (s site) openPatient(t *testing.T, replicas int) idem.Store {
	if s.engine == "postgresql" {
		return postgresStore(t, s.dir, idempg.Config{Timeout: time.Minute, SessionTimeout: time.Minute})
	}
	client, err := redisClient(s.dir)
	require.NoError(t, err)
	return redisStore(t, client, idemredis.Config{Timeout: time.Minute, SessionTimeout: time.Minute, Replicas: replicas})
}

func guardOn(t *testing.T, store idem.Store) *idem.Guard {
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	return guard
}

// trial is one use of a pattern, in a separate scope.
type trial struct {
	pattern
	*rig
	key     idem.Key
	counted atomic.Int64

	mu     sync.Mutex
	issued []string        // tokens
	begun  map[string]bool // keys of intents
}

// try prepares a trial, and returns its callers.
func (r *rig) try(t *testing.T, p pattern) (far, near *caller) {
	tr := &trial{pattern: p, rig: r, key: idem.Key{Scope: strings.ToLower(rand.Text()), ID: "item"}, begun: map[string]bool{}}
	far, near = tr.join(t, r.far), tr.join(t, r.near)
	if p.prepare != nil {
		require.NoError(t, p.prepare(near, t.Context()))
		tr.counted.Store(0)
	}
	return far, near
}

// count counts an effect if a call has succeeded and reports that it was the first. It returns err.
func (tr *trial) count(first bool, err error) error {
	if first && err == nil {
		tr.counted.Add(1)
	}
	return err
}

// sent reports whether a request belongs to the trial.
func (tr *trial) sent(request []byte) bool {
	return bytes.Contains(request, []byte(tr.key.Scope)) ||
		tr.transaction && bytes.Contains(bytes.ToLower(request), []byte("commit\x00"))
}

// request selects the trial's nth request, counting from 1.
func (tr *trial) request(n int) func([]byte) bool {
	return func(request []byte) bool {
		if tr.sent(request) {
			n--
		}
		return n == 0
	}
}

// caller is one process in a trial.
type caller struct {
	*trial
	guard     *idem.Guard
	orderKey  idem.Key
	rows      *table.Table[int]
	states    *fsm.Machine
	debouncer *debounce.Debouncer
	tokens    *token.Tokens
	locks     *lock.Locks
	intents   *idemhttp.Intents
}

func (tr *trial) join(t *testing.T, guard *idem.Guard) *caller {
	c := &caller{trial: tr, guard: guard, orderKey: idem.Key{Scope: "order", ID: rand.Text()}}
	store, scope := guard.Store(), tr.key.Scope
	var columns []table.Option
	if tr.unique != nil {
		columns = append(columns, table.WithUnique("column", tr.unique))
	}
	var err error
	c.rows, err = table.New[int](store, scope, columns...)
	require.NoError(t, err)
	_, err = c.rows.Update(t.Context(), "absent", 1, 0) // only a table's first write reads the marker of its index
	require.ErrorIs(t, err, idem.ErrNotFound)
	c.states, err = fsm.New(store, scope, fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}})
	require.NoError(t, err)
	c.debouncer, err = debounce.New(store, scope, time.Hour)
	require.NoError(t, err)
	c.tokens, err = token.New(store, scope)
	require.NoError(t, err)
	c.locks, err = lock.New(guard, scope)
	require.NoError(t, err)
	c.intents, err = idemhttp.NewIntents(store, scope)
	require.NoError(t, err)
	return c
}

// order makes the pattern's call under the caller's own key, which an unknown outcome would block.
func (c *caller) order(ctx context.Context) error {
	_, err := idem.Do(ctx, c.guard, c.orderKey, nil, func(ctx context.Context, _ *idem.Attempt) (bool, error) {
		return true, c.call(c, ctx)
	})
	return err
}

func (c *caller) effects(t *testing.T) int {
	if c.stored == nil {
		return int(c.counted.Load())
	}
	n, err := c.stored(c, t.Context())
	require.NoError(t, err)
	return n
}
