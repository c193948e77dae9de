package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/remote"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/promise"
)

// recoveryLimit bounds each wait for progress. It allows for a very busy machine.
const recoveryLimit = 5 * time.Minute

// primaryLosses are the ways in which clients lose the old primary.
var primaryLosses = map[string]func(old server, clients ...*client){
	"killed": func(old server, _ ...*client) {
		old.signal(syscall.SIGSTOP) // as on a machine that loses power, no process sees another one end
		old.end()
	},
	"silent": func(_ server, clients ...*client) { // it keeps running, and serves whoever still reaches it
		for _, c := range clients {
			c.toOld.Partition()
		}
	},
}

// TestTortureFailover promotes a synchronous replica under the end-to-end checker, with every client connection delayed. No client is
// restarted, and each holds a key throughout that another one wants.
func TestTortureFailover(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	all := together{t: t}
	defer all.Wait()
	for name, lose := range primaryLosses {
		all.run(name, func(t *testing.T) {
			tortureOnEveryNetwork(t, func(t *testing.T, random *rand.Rand, engine string, roundTrip time.Duration) {
				checkFailover(t, random, startReplicated(t, engine), roundTrip, lose)
			})
		})
	}
}

func checkFailover(t *testing.T, random *rand.Rand, servers *replicated, roundTrip time.Duration, lose func(server, ...*client)) {
	ordinary := servers.connect(t, roundTrip, remote.DefaultSessionTimeout) // keeps its key if the failover is quick enough
	patient := servers.connect(t, roundTrip, 10*time.Minute)                // must keep its key
	stranded := servers.connect(t, roundTrip, remote.DefaultSessionTimeout) // reaches only the old primary, and must lose its key
	either, kept, lost := hold(t, "either", ordinary, patient), hold(t, "kept", patient, ordinary), hold(t, "lost", stranded, ordinary)

	separated, rejoin := context.WithCancel(t.Context())
	defer rejoin()
	var claiming sync.WaitGroup
	defer claiming.Wait()
	failOver := func(ctx context.Context) error {
		pause(ctx, 500*time.Millisecond) // the checker's burst of keys begins with the fault
		for _, network := range stranded.toOthers {
			network.Stall(separated.Done())
		}
		lose(servers.leader(), ordinary, patient)
		if err := servers.promote(ctx); err != nil {
			return err
		}
		claiming.Go(func() {
			if _, err := stranded.do(ctx, "new", func(context.Context) string {
				t.Error("the old primary has acknowledged a claim")
				return ""
			}); err == nil {
				t.Error("a call on the old primary has succeeded")
			}
		})
		return servers.inStep(ctx)
	}
	promise.Check(t, random, promise.System{
		Stores: []idem.Store{ordinary.store, patient.store}, Keys: 6, Tick: promise.RealTime, Faults: []promise.Fault{failOver},
	})
	if t.Failed() {
		return
	}

	require.NoError(t, context.Cause(kept.attempt), "a healthy job was cancelled")
	require.Equal(t, byHolder, kept.finish(t))
	t.Log("with the default session timeout, the result is", either.finish(t))
	await(t, lost.rivalDone, "the takeover")
	claiming.Wait()
	lost.release() // it tries to record its result on the old primary first
	rejoin()
	require.Equal(t, byRival, lost.finish(t))

	for i, c := range []*client{ordinary, patient, stranded} {
		runs := 0
		for _, caller := range []*client{c, ordinary} {
			_, err := caller.insist(t.Context(), fmt.Sprint("after ", i), func(context.Context) string { runs++; return "" })
			require.NoError(t, err)
			require.Equal(t, 1, runs)
		}
	}
}

func (c *client) do(ctx context.Context, key string, work func(context.Context) string) (string, error) {
	res, err := idem.Do(ctx, c.guard, idem.Key{Scope: "failover", ID: key}, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
		return work(ctx), nil
	})
	return res.Value, err
}

// insist retries until it has a result, as an application does during an outage.
func (c *client) insist(ctx context.Context, key string, work func(context.Context) string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryLimit)
	defer cancel()
	for {
		result, err := c.do(ctx, key, work)
		if err == nil || ctx.Err() != nil {
			return result, err
		}
		pause(ctx, 100*time.Millisecond)
	}
}

// The results of a heldKey.
const byHolder, byRival = "the holder's", "the rival's"

// heldKey is a key whose function runs until it is released, even if it is cancelled, while a rival tries to take it over.
type heldKey struct {
	attempt context.Context // of the holder's function
	release context.CancelFunc

	holderDone, rivalDone chan struct{} // each publishes the fields below that belong to it
	holderErr, rivalErr   error
	rivalResult           string
	rivalRuns             int
}

// hold returns when the holder's function runs.
func hold(t *testing.T, key string, holder, rival *client) *heldKey {
	t.Helper()
	released, release := context.WithCancel(t.Context())
	k := &heldKey{release: release, holderDone: make(chan struct{}), rivalDone: make(chan struct{})}
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	running := make(chan struct{})
	calls.Go(func() {
		defer close(k.holderDone)
		_, k.holderErr = holder.do(t.Context(), key, func(ctx context.Context) string {
			k.attempt = ctx
			close(running)
			<-released.Done()
			return byHolder
		})
	})
	select {
	case <-running:
	case <-k.holderDone:
		t.Fatal("the holder did not run:", k.holderErr)
	}
	calls.Go(func() {
		defer close(k.rivalDone)
		k.rivalResult, k.rivalErr = rival.insist(t.Context(), key, func(context.Context) string {
			if k.attempt.Err() == nil {
				t.Errorf("%s has two holders", key)
			}
			k.rivalRuns++
			return byRival
		})
	})
	return k
}

// finish releases the holder, requires that it agrees with its rival, and returns the key's result.
func (k *heldKey) finish(t *testing.T) string {
	t.Helper()
	k.release()
	await(t, k.holderDone, "the holder")
	await(t, k.rivalDone, "the rival")
	require.NoError(t, k.rivalErr)
	if k.rivalResult == byHolder {
		require.NoError(t, k.holderErr)
		require.Zero(t, k.rivalRuns)
	} else {
		require.ErrorIs(t, k.holderErr, idem.ErrLeaseLost)
		require.Equal(t, 1, k.rivalRuns)
	}
	return k.rivalResult
}

func await(t *testing.T, done <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(recoveryLimit):
		t.Fatalf("%s has not finished after %s", what, recoveryLimit)
	}
}
