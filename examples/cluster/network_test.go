package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/stores/remote"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/promise"
	"github.com/idembolt/idem/internal/testkit/torture"
)

var (
	serverEngines = []string{"postgresql", "redis"}
	roundTrips    = []time.Duration{time.Millisecond, 50 * time.Millisecond, 200 * time.Millisecond}
)

// pastTimeout is long enough for a session to expire.
const pastTimeout = remote.DefaultSessionTimeout + 2*time.Second

// contest is a process that holds a key from behind a forwarder, and a way to start a rival next to the server.
type contest struct {
	engine  string
	network *forwarder.Forwarder
	first   *holder
	rival   func(wait time.Duration) *holder
}

func newContest(t *testing.T, server site, roundTrip, lease time.Duration, program string) *contest {
	t.Helper()
	far, network := server.distant(t, roundTrip)
	c := &contest{server.engine, network, startHolder(t, program, far, lease, 0), func(wait time.Duration) *holder {
		return startHolder(t, program, server, lease, wait)
	}}
	c.first.expect(t, "running")
	return c
}

// survives requires that the holder keeps its key after the fault.
func (c *contest) survives(t *testing.T, fault func()) {
	rival := c.rival(time.Hour)
	fault()
	event, _ := c.first.next(t, pastTimeout)
	require.Empty(t, event)
	require.NoError(t, c.first.finish.Close())
	c.first.expect(t, "recorded")
	rival.expect(t, "replayed")
}

// yields requires that the holder is cancelled before its rival takes over.
func (c *contest) yields(t *testing.T, fault func()) {
	rival := c.rival(time.Hour)
	fault()
	require.Less(t, c.first.expect(t, "cancelled"), rival.expect(t, "running"), "two holders")
}

var networkFaults = map[string]func(*testing.T, *contest){
	"reset":     func(t *testing.T, c *contest) { c.survives(t, c.network.Reset) },
	"half-open": func(t *testing.T, c *contest) { c.survives(t, c.network.HalfOpen) },
	"partition": func(t *testing.T, c *contest) { c.yields(t, c.network.Partition) },
	"suspended": func(t *testing.T, c *contest) {
		rival := c.rival(time.Hour)
		require.NoError(t, c.first.Process.Signal(syscall.SIGSTOP))
		rival.expect(t, "running")
		require.NoError(t, c.first.Process.Signal(syscall.SIGCONT))
		c.first.expect(t, "cancelled")
		require.NoError(t, c.first.finish.Close())
		c.first.expect(t, "failed")
		require.NoError(t, rival.finish.Close())
		rival.expect(t, "recorded")
	},
	"killed long ago": func(t *testing.T, c *contest) {
		require.NoError(t, c.first.Process.Kill())
		time.Sleep(pastTimeout)
		c.rival(0).expect(t, "running")
	},
	"idle": func(t *testing.T, c *contest) {
		began := time.Now()
		connections, requests := c.network.Traffic()
		event, _ := c.first.next(t, pastTimeout)
		require.Empty(t, event)
		connectionsNow, requestsNow := c.network.Traffic()
		require.Equal(t, connections, connectionsNow)
		perSecond := 1
		if c.engine == "redis" {
			perSecond += connections // the client pings each
		}
		require.LessOrEqual(t, requestsNow-requests, perSecond*int(time.Since(began)/time.Second+2))
	},
}

// TestNetworkFaults uses the default session timeout, and a lease so long that only the session can explain a takeover.
func TestNetworkFaults(t *testing.T) {
	needs.Time(t)
	program := buildHolder(t)
	for _, engine := range serverEngines {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			server := startSite(t, engine)
			all := together{t: t}
			defer all.Wait()
			for _, roundTrip := range roundTrips {
				for name, fault := range networkFaults {
					all.run(fmt.Sprint(name, "/", roundTrip), func(t *testing.T) {
						fault(t, newContest(t, server, roundTrip, time.Hour, program))
					})
				}
			}
		})
	}
}

// TestTortureSlowNetwork runs the end-to-end checker with one of two processes behind a forwarder that breaks or stalls its connections.
// The two are separate, because their outages together could outlast the guard's retries of an outcome.
func TestTortureSlowNetwork(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	all := together{t: t}
	defer all.Wait()
	for name, faults := range map[string]func(*forwarder.Forwarder) []promise.Fault{
		"broken": func(f *forwarder.Forwarder) []promise.Fault {
			return []promise.Fault{briefly(f.Reset), briefly(f.HalfOpen)}
		},
		"stalled": func(f *forwarder.Forwarder) []promise.Fault { return []promise.Fault{outlastSession(f)} },
	} {
		all.run(name, func(t *testing.T) {
			tortureOnEveryNetwork(t, func(t *testing.T, random *rand.Rand, engine string, roundTrip time.Duration) {
				server := startSite(t, engine)
				far, network := server.distant(t, roundTrip)
				promise.Check(t, random, promise.System{
					Stores: []idem.Store{server.open(t), far.open(t)}, Keys: 30, Tick: promise.RealTime, Faults: faults(network),
				})
			})
		})
	}
}

// tortureOnEveryNetwork runs rounds for all engines and round trips concurrently.
func tortureOnEveryNetwork(t *testing.T, round func(t *testing.T, random *rand.Rand, engine string, roundTrip time.Duration)) {
	all := together{t: t}
	defer all.Wait()
	for _, engine := range serverEngines {
		for _, roundTrip := range roundTrips {
			all.run(fmt.Sprint(engine, "/", roundTrip), func(t *testing.T) {
				torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) { round(t, random, engine, roundTrip) })
			})
		}
	}
}

func briefly(fault func()) promise.Fault {
	return func(ctx context.Context) error {
		fault()
		pause(ctx, 2*time.Second)
		return nil
	}
}

// outlastSession stands in for a suspended process, since the checker's processes are goroutines.
func outlastSession(network *forwarder.Forwarder) promise.Fault {
	return func(ctx context.Context) error {
		resumed := make(chan struct{})
		defer close(resumed)
		network.Stall(resumed)
		pause(ctx, pastTimeout)
		return nil
	}
}

func (s site) open(t *testing.T) idem.Store {
	if s.engine == "postgresql" {
		return postgresStore(t, s.dir, idempg.Config{})
	}
	client, err := redisClient(s.dir)
	require.NoError(t, err)
	return redisStore(t, client, idemredis.Config{})
}
