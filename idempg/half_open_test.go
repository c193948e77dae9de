package idempg_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
)

// middlebox forwards one connection, and can stop doing so without closing the client's side.
type middlebox struct {
	client, server net.Conn
	silent         atomic.Bool
	running        sync.WaitGroup
}

func (m *middlebox) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var err error
	if m.server, err = new(net.Dialer).DialContext(ctx, network, address); err != nil {
		return nil, err
	}
	outer, inner := net.Pipe()
	m.client = inner
	m.running.Go(func() { _, _ = io.Copy(m.client, m.server) })
	m.running.Go(func() { _, _ = io.Copy(m, m.client) })
	return outer, nil
}

func (m *middlebox) close() {
	_, _ = m.client.Close(), m.server.Close()
	m.running.Wait()
}

func (m *middlebox) Write(p []byte) (int, error) {
	if !m.silent.Load() {
		_, _ = m.server.Write(p) // the client is not told of a failure
	}
	return len(p), nil
}

// TestHalfOpenSession closes only the server's side of the session. The holder must regain its lock or give up before others take over.
func TestHalfOpenSession(t *testing.T) {
	for name, silence := range map[string]time.Duration{"immediately": 0, "after a silence": time.Second} {
		t.Run(name, func(t *testing.T) {
			pool := sharedPool(t)
			schema := newSchema(t, pool)
			var first middlebox
			session := pool.Config().ConnConfig
			session.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
				if first.server == nil {
					return first.dial(ctx, network, address)
				}
				return new(net.Dialer).DialContext(ctx, network, address)
			}
			holder := open(t, pool, idempg.Config{Schema: schema, Session: session, Timeout: patient})
			t.Cleanup(first.close)
			other := open(t, pool, idempg.Config{Schema: schema, Timeout: patient})
			settled(t, pool, schema)
			owner := holder.Owner()
			alive := holder.OwnerContext(owner)

			first.silent.Store(true)
			time.Sleep(silence)
			require.NoError(t, alive.Err(), "a slow session is not a lost one")
			require.NoError(t, first.server.Close())
			for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
				require.True(t, other.Alive(owner) || alive.Err() != nil, "two owners")
			}
		})
	}
}
