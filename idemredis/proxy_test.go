package idemredis_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// proxy stands between a client and a server, and can cut a connection after the server has executed a command and before the
// client hears of it.
type proxy struct {
	path string
	left atomic.Int64 // answers until one is lost with its connection; below 0 for none
	away atomic.Bool  // nothing gets through
	lost func()       // called before a connection is cut, or nil
}

func startProxy(t *testing.T, to *server) *proxy {
	t.Helper()
	p := &proxy{path: filepath.Join(needs.SocketDir(t), "p")}
	p.left.Store(-1)
	l, err := net.Listen("unix", p.path)
	require.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.serve(client, to.socket()) })
		}
	})
	return p
}

func (p *proxy) serve(client net.Conn, socket string) {
	defer client.Close()
	if p.away.Load() {
		return
	}
	server, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	answer := make([]byte, 1<<16)
	for {
		n, err := server.Read(answer)
		if err != nil || p.away.Load() {
			return
		}
		if p.left.Add(-1) == -1 {
			if p.lost != nil {
				p.lost()
			}
			return
		}
		if _, err := client.Write(answer[:n]); err != nil {
			return
		}
	}
}

// cutAfter lets n answers through and loses the next one.
func (p *proxy) cutAfter(n int) { p.left.Store(int64(n)) }

func (p *proxy) client(t *testing.T) rueidis.Client {
	t.Helper()
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{
		InitAddress: []string{p.path}, DialCtxFn: dialSocket, ForceSingleClient: true,
	}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// TestConnectionCutAfterSending: the answer is lost, not the write, and the call finds out which of the two it was.
func TestConnectionCutAfterSending(t *testing.T) {
	t.Parallel()
	p := startProxy(t, startServer(t))
	// Without a cache there is no subscription, whose answers might be lost in place of those that the test is about.
	store := open(t, p.client(t), idemredis.Config{SessionTimeout: -1, CacheBytes: -1})
	warm(t, store)
	rec := record(store, "a")

	p.cutAfter(0)
	created, err := store.Create(t.Context(), rec)
	require.NoError(t, err)
	p.cutAfter(0)
	found, err := store.Create(t.Context(), rec)
	require.ErrorIs(t, err, idem.ErrConflict, "the same content is not the same write")
	require.Equal(t, created.Version, found.Version, "it was written once")

	rec.Value = []byte("new")
	p.cutAfter(0)
	swapped, err := store.Swap(t.Context(), created.Version, rec)
	require.NoError(t, err)
	p.cutAfter(0)
	found, err = store.Get(t.Context(), rec.Key)
	require.NoError(t, err)
	require.Equal(t, swapped, found)

	p.cutAfter(0)
	require.ErrorIs(t, store.Delete(t.Context(), rec.Key, found.Version), idemredis.ErrOutcomeUnknown, "another one may have removed it")
	_, err = store.Get(t.Context(), rec.Key)
	require.ErrorIs(t, err, idem.ErrNotFound)
}

// TestServerForgetsScriptAfterExecuting: it was started again in between, and is asked with the script's text.
func TestServerForgetsScriptAfterExecuting(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	p := startProxy(t, server)
	p.lost = func() { _, _ = server.command("SCRIPT", "FLUSH") }
	store := open(t, p.client(t), idemredis.Config{SessionTimeout: -1})
	warm(t, store)
	p.cutAfter(0)
	rec, err := store.Create(t.Context(), record(store, "a"))
	require.NoError(t, err, "the record in the way is the caller's own")
	p.cutAfter(0)
	_, err = store.Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
}

// warm has the server learn the scripts, so that a test that cuts an answer cuts one of theirs.
func warm(t *testing.T, store *idemredis.Store) {
	t.Helper()
	rec, err := store.Create(t.Context(), record(store, "warm"))
	require.NoError(t, err)
	rec, err = store.Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
	require.NoError(t, store.Delete(t.Context(), rec.Key, rec.Version))
}

// TestGuardOverCutConnections: every answer is lost once, and every function runs once.
func TestGuardOverCutConnections(t *testing.T) {
	t.Parallel()
	p := startProxy(t, startServer(t))
	store := open(t, p.client(t), idemredis.Config{SessionTimeout: -1})
	warm(t, store)
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	refused := errors.New("refused")
	for name, end := range map[string]error{"succeeds": nil, "releases": refused, "unknown": idem.Unknown(refused)} {
		for answer := range 4 {
			key, runs := idem.Key{Scope: name, ID: fmt.Sprint(answer)}, 0
			p.cutAfter(answer)
			_, err := idem.Do(t.Context(), guard, key, nil, func(context.Context, *idem.Attempt) (int, error) {
				runs++
				return 0, end
			})
			require.ErrorIs(t, err, end)
			require.Equal(t, 1, runs)
			found, err := store.Get(t.Context(), key)
			if end == refused {
				require.ErrorIs(t, err, idem.ErrNotFound)
				continue
			}
			require.NoError(t, err)
			require.NotEqual(t, idem.Processing, found.State)
		}
	}
}

// TestProcessCutOff: a process that cannot reach the server any more stops its functions before others take their
// keys over, and works on under another name when it is back.
func TestProcessCutOff(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	p := startProxy(t, server)
	policy := idem.API
	policy.OnInterrupted = idem.Rerun()
	guardOver := func(client rueidis.Client) (*idemredis.Store, *idem.Guard) {
		store := open(t, client, idemredis.Config{SessionTimeout: heartbeat})
		guard, err := idem.New(store, idem.WithPolicy(policy))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, guard.Close()) })
		return store, guard
	}
	cutOff, first := guardOver(p.client(t))
	_, second := guardOver(server.client())
	key, owner := idem.Key{Scope: "charge", ID: "a"}, cutOff.Owner()
	var told, taken time.Time
	var other sync.WaitGroup
	_, err := idem.Do(t.Context(), first, key, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
		other.Go(func() {
			res, err := idem.Do(t.Context(), second, key, nil, func(context.Context, *idem.Attempt) (string, error) {
				taken = time.Now()
				return "second", nil
			}, idem.WithWait(20*time.Second))
			if err != nil || res.Value != "second" {
				t.Errorf("Do = %q, %v, want the key taken over", res.Value, err)
			}
		})
		p.away.Store(true)
		<-ctx.Done()
		told = time.Now()
		require.ErrorIs(t, context.Cause(ctx), idem.ErrLeaseLost)
		other.Wait()
		p.away.Store(false)
		return "first", nil
	})
	require.ErrorIs(t, err, idem.ErrNotRecorded)
	require.Less(t, told, taken)
	require.Eventually(t, func() bool { return cutOff.Owner() != owner }, time.Minute, time.Millisecond)
	require.False(t, cutOff.Alive(owner), "what was found dead stays dead")
	require.True(t, cutOff.Alive(cutOff.Owner()))
	res, err := idem.Do(t.Context(), first, idem.Key{Scope: "charge", ID: "b"}, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
		return "works on", ctx.Err()
	})
	require.NoError(t, err)
	require.Equal(t, "works on", res.Value)
}
