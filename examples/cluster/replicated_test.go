package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/stores/remote"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const masterSet = "main"

// replicated is a primary and its synchronous replica. A third server replicates the replica, so that a failover needs no copy.
type replicated struct {
	*servers
	old, next site
	sentinel  *sentinel // nil for PostgreSQL
}

func startReplicated(t *testing.T, engine string) *replicated {
	t.Helper()
	pair := startPair(t, engine)
	// The cluster ends it. The test's context would do so before the stores are closed.
	_, err := pair.startReplica(context.Background(), filepath.Join(pair.cluster.dir, engine+"-3"), pair.follower())
	require.NoError(t, err)
	r := &replicated{servers: pair, old: site{engine, pair.leader().dir}, next: site{engine, pair.follower().dir}}
	if engine == "redis" {
		r.sentinel = startSentinel(t, r.old, r.next)
		pair.engine.promote = r.sentinel.promote
	}
	return r
}

// client is the store of one process, with a forwarder for every address that it uses.
type client struct {
	store    idem.Store
	guard    *idem.Guard
	toOld    *forwarder.Forwarder
	toOthers []*forwarder.Forwarder
}

// connect returns when the client has a session. It has no setting for failovers but the addresses and Config.Replicas.
func (r *replicated) connect(t *testing.T, roundTrip, sessionTimeout time.Duration) *client {
	t.Helper()
	old, toOld := r.old.distant(t, roundTrip)
	next, toNext := r.next.distant(t, roundTrip)
	c := &client{toOld: toOld, toOthers: []*forwarder.Forwarder{toNext}}
	if r.sentinel == nil {
		c.store = postgresStore(t, old.dir+","+next.dir, idempg.Config{SessionTimeout: sessionTimeout})
	} else {
		sentinel, toSentinel := r.sentinel.distant(t, roundTrip)
		c.toOthers = append(c.toOthers, toSentinel)
		sites := map[string]site{"sentinel": sentinel, r.sentinel.old: old, r.sentinel.next: next}
		redis, err := idemredis.NewClient(rueidis.ClientOption{
			InitAddress: []string{"sentinel"}, Sentinel: rueidis.SentinelOption{MasterSet: masterSet}, DisableCache: true,
			ReadBufferEachConn: 4 << 10, WriteBufferEachConn: 4 << 10, RingScaleEachConn: 6, // there is one for each call in flight
			DialCtxFn: func(ctx context.Context, address string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
				to, known := sites[address]
				if !known {
					return nil, fmt.Errorf("no forwarder leads to %s", address)
				}
				return dialer.DialContext(ctx, "unix", dbserver.RedisSocket(to.dir))
			},
		})
		require.NoError(t, err)
		c.store = redisStore(t, redis, idemredis.Config{Replicas: 1, SessionTimeout: sessionTimeout})
	}
	require.Eventually(t, func() bool {
		_, hasSession := remote.SessionTimeoutOf(c.store.(idem.Liveness).Owner())
		return hasSession
	}, time.Minute, 50*time.Millisecond)
	var err error
	// The lease is so long that only the session can explain a takeover.
	c.guard, err = idem.New(c.store, idem.WithPolicy(idem.Policy{Retention: 2 * time.Hour, Lease: time.Hour, OnInterrupted: idem.Rerun()}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.guard.Close()) })
	return c
}

// sentinel is a Redis Sentinel that fails over only on request, so that a busy machine causes no failover.
type sentinel struct {
	site
	old, next string // the addresses that it announces
	asked     bool   // it has accepted the request
}

// startSentinel returns when the Sentinel knows the replica.
func startSentinel(t *testing.T, old, next site) *sentinel {
	t.Helper()
	oldPort, err := redisPort(t.Context(), old.dir)
	require.NoError(t, err)
	nextPort, err := redisPort(t.Context(), next.dir)
	require.NoError(t, err)
	s := &sentinel{site: site{"redis", needs.SocketDir(t)}, old: "127.0.0.1:" + oldPort, next: "127.0.0.1:" + nextPort}
	require.NoError(t, dbserver.InitRedis(s.dir,
		"sentinel monitor "+masterSet+" 127.0.0.1 "+oldPort+" 1", "sentinel down-after-milliseconds "+masterSet+" 3600000"))
	dbserver.Redis(s.dir, "--sentinel").Run(t)
	require.NoError(t, soon(t.Context(), func(ctx context.Context) error {
		answer, askErr := askRedis(ctx, s.dir, "SENTINEL", "REPLICAS", masterSet)
		if replicas, err := answer.ToArray(); askErr != nil || len(replicas) == 0 {
			return errors.Join(errors.New("the Sentinel knows no replica"), askErr, err)
		}
		return nil
	}))
	return s
}

// promote is engine.promote. It fails until the Sentinel has switched.
func (s *sentinel) promote(ctx context.Context, _ string) error {
	if !s.asked { // a second failover could return to the old primary
		if _, err := askRedis(ctx, s.dir, "SENTINEL", "FAILOVER", masterSet); err != nil {
			return err
		}
		s.asked = true
	}
	answer, err := askRedis(ctx, s.dir, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterSet)
	if err != nil {
		return err
	}
	address, err := answer.AsStrSlice()
	if err == nil && net.JoinHostPort(address[0], address[1]) != s.next {
		err = errors.New("the Sentinel has not switched")
	}
	return err
}
