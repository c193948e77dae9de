package remote_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/remote"
)

const (
	timeout = remote.DefaultSessionTimeout
	// connectTrips is a TCP and TLS handshake, SCRAM and the session's setup.
	connectTrips = 10
)

var errCutOff = errors.New("cut off")

type fault int

const (
	healthy  fault = iota
	reset          // the next request fails, and needs a new connection
	halfOpen       // the next request is never answered, and needs a new connection
	refused
	silent
	deaf  // requests arrive, answers do not
	stuck // requests ignore their deadline
)

// network is a Link to a simulated server.
type network struct {
	roundTrip time.Duration
	closing   <-chan struct{}
	connected bool

	mu       sync.Mutex
	fault    fault
	expires  map[string]time.Time
	requests int
}

func (n *network) set(f fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fault = f
}

func (n *network) next() fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests++
	f := n.fault
	if f == reset || f == halfOpen {
		n.fault = healthy
	}
	return f
}

func (n *network) left(owner string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Until(n.expires[owner])
}

func (n *network) expireIn(owner string, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expires[owner] = time.Now().Add(d)
}

func (n *network) Begin(ctx context.Context, owner string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return n.request(ctx, owner, true)
}

func (n *network) Confirm(ctx context.Context, owner string) (time.Time, error) {
	return n.request(ctx, owner, false)
}

func (n *network) Idle(ctx context.Context, _ time.Time) { <-ctx.Done() }

func (n *network) request(ctx context.Context, owner string, begin bool) (sent time.Time, err error) {
	defer func() { n.connected = err == nil }()
	f := n.next()
	switch f {
	case reset, refused:
		return sent, io.EOF
	case halfOpen, silent:
		<-ctx.Done()
		return sent, ctx.Err()
	case stuck:
		<-n.closing
		return sent, io.EOF
	}
	if !n.connected && !retry.Sleep(ctx, connectTrips*n.roundTrip) {
		return sent, ctx.Err()
	}
	sent = time.Now()
	time.Sleep(n.roundTrip / 2)
	if !begin && n.left(owner) <= 0 {
		return sent, remote.ErrSessionExpired
	}
	n.expireIn(owner, timeout)
	if f == deaf {
		<-ctx.Done()
	}
	retry.Sleep(ctx, n.roundTrip/2)
	return sent, ctx.Err()
}

// atEachRoundTrip runs test in fake time with a running keeper, at several points between two confirmations.
func atEachRoundTrip(t *testing.T, test func(*testing.T, *network, *remote.Keeper)) {
	for _, roundTrip := range []time.Duration{time.Millisecond, 50 * time.Millisecond, 200 * time.Millisecond} {
		for _, offset := range []time.Duration{1, 500 * time.Millisecond, 999 * time.Millisecond} {
			t.Run(fmt.Sprint(roundTrip, "+", offset), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := &network{roundTrip: roundTrip, closing: t.Context().Done(), expires: make(map[string]time.Time)}
					k := keeperOn(n)
					require.NoError(t, k.Begin(t.Context()))
					var running sync.WaitGroup
					running.Go(func() { k.Run(t.Context()) })
					t.Cleanup(running.Wait)
					time.Sleep(timeout + offset)
					test(t, n, k)
				})
			})
		}
	}
}

func keeperOn(n *network) *remote.Keeper {
	return remote.NewKeeper(remote.KeeperConfig{Link: n, Prefix: "test:", Timeout: timeout, CutOff: errCutOff, Ended: func(error) {}})
}

func TestSessionSurvives(t *testing.T) {
	for name, c := range map[string]struct {
		fault fault
		lasts time.Duration
	}{"reset": {reset, timeout}, "half-open connection": {halfOpen, timeout}, "restart": {refused, 3 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			atEachRoundTrip(t, func(t *testing.T, n *network, k *remote.Keeper) {
				owner, alive := k.Current()
				n.set(c.fault)
				time.Sleep(c.lasts)
				n.set(healthy)
				time.Sleep(3 * timeout)
				require.NoError(t, context.Cause(alive))
				require.Positive(t, n.left(owner))
			})
		})
	}
}

func TestHolderGivesUpFirst(t *testing.T) {
	for name, f := range map[string]fault{"refused": refused, "silent": silent, "deaf": deaf, "stuck": stuck} {
		t.Run(name, func(t *testing.T) {
			atEachRoundTrip(t, func(t *testing.T, n *network, k *remote.Keeper) {
				owner, alive := k.Current()
				began := time.Now()
				n.set(f)
				<-alive.Done()
				require.ErrorIs(t, context.Cause(alive), errCutOff)
				require.GreaterOrEqual(t, time.Since(began), 6*time.Second-n.roundTrip)
				require.LessOrEqual(t, time.Since(began), 7*time.Second)
				require.GreaterOrEqual(t, n.left(owner), 3*time.Second)
				if f == stuck {
					return
				}
				n.set(healthy)
				time.Sleep(2 * timeout)
				next, alive := k.Current()
				require.NoError(t, alive.Err())
				require.NotEqual(t, owner, next)
				require.ErrorIs(t, context.Cause(k.Context(owner)), errCutOff)
				require.Negative(t, n.left(owner), "a dead owner stays dead")
			})
		})
	}
}

// TestExpiredOnServer is a suspended machine, whose monotonic clock has stalled.
func TestExpiredOnServer(t *testing.T) {
	atEachRoundTrip(t, func(t *testing.T, n *network, k *remote.Keeper) {
		owner, alive := k.Current()
		n.expireIn(owner, 0)
		time.Sleep(timeout/10 + n.roundTrip)
		require.ErrorIs(t, context.Cause(alive), remote.ErrSessionExpired)
	})
}

func TestOneHeartbeatPerSecond(t *testing.T) {
	atEachRoundTrip(t, func(t *testing.T, n *network, _ *remote.Keeper) {
		count := func() int {
			synctest.Wait()
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.requests
		}
		before := count()
		time.Sleep(time.Minute)
		require.Equal(t, 60, count()-before)
	})
}

func TestRunBeginsAndCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{fault: refused, expires: make(map[string]time.Time)}
		k := keeperOn(n)
		require.ErrorIs(t, k.Begin(t.Context()), io.EOF)
		_, alive := k.Current()
		require.ErrorIs(t, context.Cause(alive), errCutOff)
		ctx, cancel := context.WithCancel(t.Context())
		go k.Run(ctx)
		time.Sleep(time.Minute)
		n.set(healthy)
		time.Sleep(2 * time.Second)
		_, alive = k.Current()
		require.NoError(t, alive.Err())
		cancel()
		synctest.Wait()
		require.ErrorIs(t, context.Cause(alive), idem.ErrClosed)
	})
}

func TestTimeoutOf(t *testing.T) {
	owner, _ := keeperOn(nil).Current()
	found, ok := remote.SessionTimeoutOf(owner)
	require.True(t, ok)
	require.Equal(t, timeout, found)
	for _, owner := range []string{"", "pg:0", "redis:0123", "pg:01:soon", "pg:01:1s:1s"} {
		_, ok := remote.SessionTimeoutOf(owner)
		require.False(t, ok, owner)
	}
}

func TestJudge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, failure := 0, io.EOF
		j := remote.NewJudge(func(string) (bool, error) {
			asked++
			return false, failure
		})
		require.True(t, j.Alive("a"), "a server that does not answer proves nothing")
		failure = nil
		require.True(t, j.Alive("a"))
		require.Equal(t, 1, asked)
		require.False(t, j.Alive("b"))
		time.Sleep(time.Second)
		require.False(t, j.Alive("a"))
	})
}
