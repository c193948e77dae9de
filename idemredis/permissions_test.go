package idemredis_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// deployments start a primary, and return it with the options of a client.
var deployments = map[string]func(*testing.T) (*server, rueidis.ClientOption){
	"single": func(t *testing.T) (*server, rueidis.ClientOption) {
		s := startServer(t)
		return s, rueidis.ClientOption{InitAddress: []string{s.socket()}, DialCtxFn: dialSocket}
	},
	"sentinel": behindSentinel,
	"last sentinel down": func(t *testing.T) (*server, rueidis.ClientOption) {
		s, options := behindSentinel(t)
		options.InitAddress = append(options.InitAddress, "down")
		options.DialCtxFn = func(ctx context.Context, address string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
			if address == "down" {
				return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
			}
			return dialer.DialContext(ctx, "tcp", address)
		}
		return s, options
	},
	"cluster": func(t *testing.T) (*server, rueidis.ClientOption) {
		needs.Time(t)
		port := needs.Port(t)
		s := startServer(t, "--port", port, "--cluster-enabled", "yes", "--cluster-port", needs.Port(t), "--cluster-announce-ip", "127.0.0.1")
		s.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		require.Eventually(t, func() bool { return strings.Contains(s.must("CLUSTER", "INFO"), "cluster_state:ok") }, time.Minute, 50*time.Millisecond)
		return s, rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}}
	},
}

func behindSentinel(t *testing.T) (*server, rueidis.ClientOption) {
	port := needs.Port(t)
	s := startServer(t, "--port", port)
	_, address := startSentinel(t, port)
	return s, rueidis.ClientOption{InitAddress: []string{address}, Sentinel: rueidis.SentinelOption{MasterSet: "main"}}
}

func newClient(t *testing.T, options rueidis.ClientOption) rueidis.Client {
	t.Helper()
	client, err := idemredis.NewClient(options)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

func TestClientTrackingIsOptional(t *testing.T) {
	t.Parallel()
	for name, start := range deployments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, options := start(t)
			options = smallClient(options)
			options.DisableCache = false
			caches := func(client rueidis.Client) bool {
				client.DoCache(t.Context(), client.B().Get().Key("own").Cache(), time.Hour)
				again := client.DoCache(t.Context(), client.B().Get().Key("own").Cache(), time.Hour)
				require.NoError(t, again.Error())
				return again.IsCacheHit()
			}
			s.must("SET", "own", "1")
			require.True(t, caches(newClient(t, options)))

			s.must("ACL", "SETUSER", "default", "-client|tracking")
			client := newClient(t, options)
			require.False(t, caches(client))
			store := open(t, client, idemredis.Config{})
			_, err := store.Create(t.Context(), record(store, "a"))
			require.NoError(t, err)

			options.OnInvalidations = func([]rueidis.RedisMessage) {}
			_, err = idemredis.NewClient(options)
			require.Error(t, err, "the program would miss its invalidations")
		})
	}
}

func TestUserWithoutChannels(t *testing.T) {
	t.Parallel()
	for name, start := range deployments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, options := start(t)
			s.must("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "resetchannels")
			options.Username, options.Password = "app", "secret"
			store := open(t, newClient(t, smallClient(options)), idemredis.Config{Prefix: "shop", MaxAge: time.Hour})
			rec, err := store.Create(t.Context(), record(store, "a"))
			require.NoError(t, err)
			_, stop := store.Watch(rec.Key)
			defer stop()
			_, err = store.Create(t.Context(), record(store, "a"))
			require.ErrorIs(t, err, idem.ErrConflict)
			require.NoError(t, store.Delete(t.Context(), rec.Key, rec.Version))

			_, rules, found := strings.Cut(strings.Join(store.Warnings(t.Context()), "\n"), "Add the ACL rules ")
			require.True(t, found)
			rules, _, _ = strings.Cut(rules, "\n")
			s.must(append([]string{"ACL", "SETUSER", "app"}, strings.Fields(rules)...)...)
			require.NotContains(t, strings.Join(store.Warnings(t.Context()), "\n"), "ACL")
		})
	}
}

func TestCommandDeniedInScript(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	store := open(t, s.client(), idemredis.Config{})
	s.must("ACL", "SETUSER", "default", "-time")
	_, err := store.Create(t.Context(), record(store, "a"))
	require.ErrorContains(t, err, "grant the ACL rules")
}
