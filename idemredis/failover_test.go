package idemredis_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// awaitWriteOn returns when a write of the store has arrived on the server. Until then, every error must be one of the store's.
func awaitWriteOn(t *testing.T, store *idemredis.Store, s *server) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		rec := record(store, strconv.FormatInt(time.Now().UnixNano(), 10))
		_, err := store.Create(t.Context(), rec)
		if err == nil && s.must("KEYS", "*}r:"+rec.Key.String()) != "" {
			return
		}
		require.True(t, err == nil || errors.Is(err, idem.ErrUnavailable) || errors.Is(err, idemredis.ErrOutcomeUnknown), err)
		require.True(t, time.Now().Before(deadline), "no write reaches the new primary: %v", err)
	}
}

// promote makes the replica a primary once it has everything.
func promote(t *testing.T, primary, replica *server) {
	t.Helper()
	primary.must("SET", "marker", "1")
	require.Eventually(t, func() bool { return replica.must("GET", "marker") == "1" }, time.Minute, 10*time.Millisecond)
	replica.must("REPLICAOF", "NO", "ONE")
}

// TestOldPrimary checks that a client follows Sentinel without an announcement, in whatever state the old primary is.
func TestOldPrimary(t *testing.T) {
	t.Parallel()
	type deployment struct {
		old     *server
		ports   [2]string
		dropped atomic.Bool // connection attempts to old get no answer
	}
	for name, leave := range map[string]func(*deployment){
		"silent": func(d *deployment) {
			d.dropped.Store(true)
			require.NoError(d.old.t, d.old.Signal(syscall.SIGSTOP))
		},
		"refusing":  func(d *deployment) { d.old.Kill() },
		"stalled":   func(d *deployment) { require.NoError(d.old.t, d.old.Signal(syscall.SIGSTOP)) },
		"read-only": func(d *deployment) { d.old.must("REPLICAOF", "127.0.0.1", d.ports[1]) },
		"writable":  func(*deployment) {},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "read-only" {
				needs.Time(t)
			}
			t.Parallel()
			old, promoted, ports := startPair(t)
			d := &deployment{old: old, ports: ports}
			sentinel, address := startSentinel(t, ports[0])
			client, err := idemredis.NewClient(smallClient(rueidis.ClientOption{
				InitAddress: []string{address}, Sentinel: rueidis.SentinelOption{MasterSet: "main"},
				DialCtxFn: func(ctx context.Context, address string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
					if d.dropped.Load() && strings.HasSuffix(address, ":"+ports[0]) {
						var cancel context.CancelFunc
						ctx, cancel = context.WithTimeout(ctx, dialer.Timeout)
						defer cancel()
						<-ctx.Done()
					}
					return dialer.DialContext(ctx, "tcp", address)
				},
			}))
			require.NoError(t, err)
			t.Cleanup(client.Close)
			store := openImpatient(t, client, idemredis.Config{})
			awaitWriteOn(t, store, old)

			promote(t, old, promoted)
			leave(d)
			if !testing.Short() { // Sentinel takes time to decide, and the client keeps trying the old primary
				_, err = store.Get(t.Context(), record(store, "absent").Key)
				require.True(t, errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrUnavailable), err)
			}
			sentinel.must("SENTINEL", "REMOVE", "main")
			sentinel.must("SENTINEL", "MONITOR", "main", "127.0.0.1", ports[1], "2")
			awaitWriteOn(t, store, promoted)
		})
	}
}

// TestSilentSentinel loses the primary's machine, which also runs the Sentinel that the client uses.
func TestSilentSentinel(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	old, promoted, ports := startPair(t)
	first, firstAddress := startSentinel(t, ports[0])
	_, secondAddress := startSentinel(t, ports[1])
	client, err := idemredis.NewClient(smallClient(rueidis.ClientOption{
		InitAddress: []string{firstAddress, secondAddress}, Sentinel: rueidis.SentinelOption{MasterSet: "main"},
	}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	store := openImpatient(t, client, idemredis.Config{})
	awaitWriteOn(t, store, old)

	promote(t, old, promoted)
	for _, lost := range []*server{old, first} {
		require.NoError(t, lost.Signal(syscall.SIGSTOP))
		defer lost.Kill()
	}
	awaitWriteOn(t, store, promoted)
}

// startSentinel returns a Sentinel that names the server on a port as the primary of "main", and never starts a failover.
func startSentinel(t *testing.T, primaryPort string) (_ *server, address string) {
	t.Helper()
	port, sentinel := needs.Port(t), &server{dbserver.Redis(needs.SocketDir(t), "--sentinel"), t}
	require.NoError(t, dbserver.InitRedis(sentinel.Dir, "port "+port, "sentinel monitor main 127.0.0.1 "+primaryPort+" 3"))
	sentinel.Run(t)
	return sentinel, "127.0.0.1:" + port
}

// TestAddressMoves checks a single address, such as a DNS name, whose open connections still lead to the demoted server.
func TestAddressMoves(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for replicas := range 2 { // with replicas, calls use dedicated connections
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			t.Parallel()
			old, promoted, ports := startPair(t)
			var target atomic.Pointer[server]
			target.Store(old)
			client, err := idemredis.NewClient(rueidis.ClientOption{
				InitAddress: []string{"primary"}, ForceSingleClient: true, DisableCache: true,
				DialCtxFn: func(ctx context.Context, _ string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
					return dialSocket(ctx, target.Load().socket(), dialer, nil)
				},
			})
			require.NoError(t, err)
			t.Cleanup(client.Close)
			store := openImpatient(t, client, idemredis.Config{Replicas: replicas})
			awaitWriteOn(t, store, old)

			promote(t, old, promoted)
			old.must("REPLICAOF", "127.0.0.1", ports[1])
			target.Store(promoted)
			awaitWriteOn(t, store, promoted)
		})
	}
}

func TestReadsOfStalledServer(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := startServer(t)
	store := openImpatient(t, s.client(), idemredis.Config{Timeout: time.Second})
	require.NoError(t, s.Signal(syscall.SIGSTOP))
	defer s.Kill()
	_, err := store.Get(t.Context(), record(store, "a").Key)
	require.ErrorIs(t, err, idem.ErrUnavailable)
}
