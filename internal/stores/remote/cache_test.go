package remote_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/stores/remote"
)

var key = idem.Key{Scope: "charge", ID: "order-17"}

// process is the store of one process, as those on servers are built: MemoryStore is the server.
type process struct {
	*idem.MemoryStore
	results *remote.Cache[int]
	asked   atomic.Int64
	created func() // called when the server has answered a Create, or nil
}

func newProcess(server *idem.MemoryStore) *process {
	p := &process{MemoryStore: server, results: remote.NewCache[int](1<<20, time.Minute, server.Now)}
	p.results.Resume()
	return p
}

// signal is the same for many keys.
func signal(key idem.Key) int { return len(key.ID) }

func (p *process) Remote() bool { return true }

func (p *process) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	return p.results.Create(ctx, signal(rec.Key), rec, func(ctx context.Context, rec idem.Record) (idem.Record, error) {
		p.asked.Add(1)
		stored, err := p.MemoryStore.Create(ctx, rec)
		if p.created != nil {
			p.created()
		}
		return stored, err
	})
}

func (p *process) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return p.results.Swap(signal(rec.Key), func() (idem.Record, error) { return p.MemoryStore.Swap(ctx, version, rec) })
}

func (p *process) Delete(ctx context.Context, key idem.Key, version uint64) error {
	return p.results.Change(signal(key), func() error { return p.MemoryStore.Delete(ctx, key, version) })
}

// do returns how often the server was asked to let the key be claimed.
func (p *process) do(t *testing.T, want string) (asked int64) {
	t.Helper()
	g, err := idem.New(p)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	before := p.asked.Load()
	res, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return want, nil })
	require.NoError(t, err)
	require.Equal(t, want, res.Value)
	return p.asked.Load() - before
}

func (p *process) purge(t *testing.T) {
	t.Helper()
	rec, err := p.Get(t.Context(), key)
	require.NoError(t, err)
	require.NoError(t, p.Delete(t.Context(), key, rec.Version))
}

func newServer(t *testing.T) *idem.MemoryStore {
	s := idem.NewMemoryStore(idem.MemoryConfig{})
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

// TestStore: a store with a cache keeps the contract, as far as its own process can tell.
func TestStore(t *testing.T) {
	t.Parallel()
	idemtest.Exercise(t, func(t *testing.T) idem.Store { return newProcess(newServer(t)) }, idemtest.InBubble())
}

func TestRepeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t)
		here, there := newProcess(server), newProcess(server)
		require.EqualValues(t, 1, here.do(t, "first"))
		require.Zero(t, here.do(t, "first"))
		require.EqualValues(t, 1, there.do(t, "first"))
		require.Zero(t, there.do(t, "first"))

		here.purge(t)
		require.Zero(t, there.do(t, "first"), "the signal has not come")
		require.EqualValues(t, 1, here.do(t, "second"), "a process sees what it has done itself")
		there.results.Changed(signal(key))
		require.EqualValues(t, 1, there.do(t, "second"))

		here.purge(t) // and dies before it signals that
		time.Sleep(time.Minute - time.Nanosecond)
		require.Zero(t, there.do(t, "second"))
		time.Sleep(time.Nanosecond)
		require.EqualValues(t, 1, there.do(t, "third"), "MaxAge is over")

		there.results.Suspend()
		require.EqualValues(t, 1, there.do(t, "third"))
		require.EqualValues(t, 1, there.do(t, "third"))
		there.results.Resume()
		require.EqualValues(t, 1, there.do(t, "third"))
		require.Zero(t, there.do(t, "third"))
		time.Sleep(idem.API.Retention)
		require.EqualValues(t, 1, there.do(t, "fourth"))
	})
}

// TestSignalDuringRead: what was read before a signal came is not kept after it.
func TestSignalDuringRead(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	here, there := newProcess(server), newProcess(server)
	here.do(t, "first")
	there.created = func() {
		there.created = nil
		here.purge(t)
		there.results.Changed(signal(key))
	}
	require.EqualValues(t, 1, there.do(t, "first"))
	require.EqualValues(t, 1, there.do(t, "second"))
}

// TestOtherKeys: one that has the same signal is another key.
func TestOtherKeys(t *testing.T) {
	t.Parallel()
	p := newProcess(newServer(t))
	p.do(t, "first")
	require.Zero(t, p.do(t, "first"))
	later := p.Now().Add(time.Hour)
	_, err := p.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: key.Scope, ID: strings.Repeat("x", len(key.ID))}, State: idem.Processing, LeaseUntil: later, ExpiresAt: later,
	})
	require.NoError(t, err)
}

// TestWhatIsKept: results of work that are not too large.
func TestWhatIsKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*idem.Record)
		kept   bool
	}{
		"completed":    {change: func(*idem.Record) {}, kept: true},
		"failed":       {change: func(r *idem.Record) { r.State = idem.Failed }, kept: true},
		"interrupted":  {change: func(r *idem.Record) { r.State = idem.Interrupted }},
		"row":          {change: func(r *idem.Record) { r.Kind = "table" }},
		"large":        {change: func(r *idem.Record) { r.Value = make([]byte, 1<<20) }},
		"expires soon": {change: func(r *idem.Record) { r.ExpiresAt = time.Now().Add(-time.Hour) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cache := remote.NewCache[int](1<<20, time.Minute, time.Now)
			cache.Resume()
			rec := idem.Record{Key: key, State: idem.Completed, Version: 7, Value: []byte("result"), ExpiresAt: time.Now().Add(time.Hour)}
			c.change(&rec)
			_, err := cache.Swap(1, func() (idem.Record, error) { return rec, nil })
			require.NoError(t, err)
			asked := errors.New("the server was asked")
			ask := func(context.Context, idem.Record) (idem.Record, error) { return idem.Record{}, asked }
			claim := idem.Record{Key: key, State: idem.Processing, LeaseUntil: time.Now().Add(time.Minute), ExpiresAt: time.Now().Add(time.Hour)}
			found, err := cache.Create(t.Context(), 1, claim, ask)
			if !c.kept {
				require.ErrorIs(t, err, asked)
				return
			}
			require.ErrorIs(t, err, idem.ErrConflict)
			require.Equal(t, rec.Version, found.Version)
			found.Value[0] = 'x'
			found, err = cache.Create(t.Context(), 1, claim, ask)
			require.ErrorIs(t, err, idem.ErrConflict)
			require.Equal(t, "result", string(found.Value), "callers may change what they get")
			_, err = cache.Create(t.Context(), 1, rec, ask)
			require.ErrorIs(t, err, asked, "a copy of a record is no repeat")
		})
	}
}

func TestCacheSharesNoKeyWithItsCaller(t *testing.T) {
	t.Parallel()
	p := newProcess(idem.NewMemoryStore(idem.MemoryConfig{}))
	p.do(t, "result")
	rec, err := p.Get(t.Context(), key)
	require.NoError(t, err)
	buffer := []byte(key.Scope + key.ID)
	text := unsafe.String(&buffer[0], len(buffer))
	rec.Key = idem.Key{Scope: text[:len(key.Scope)], ID: text[len(key.Scope):]}
	_, err = p.results.Swap(signal(key), func() (idem.Record, error) { return rec, nil })
	require.NoError(t, err)
	clear(buffer)
	require.Zero(t, p.do(t, "result"))
}
