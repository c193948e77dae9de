package main

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// confirmedWrites are the patterns that recognize their own write after a lost answer.
var confirmedWrites = []string{"Insert", "Update", "Start", "Fire", "Allow", "Consume"}

func replicatedRig(t *testing.T, engine string) (*servers, *rig) {
	pair := startPair(t, engine)
	r := newRig(t, site{engine, pair.leader().dir}, unwrapped, 1)
	r.warmUp(t)
	return pair, r
}

// The promoted replica has every write that was confirmed after a lost answer.
func TestConfirmedWriteSurvivesFailover(t *testing.T) {
	needs.Time(t)
	for _, engine := range serverEngines {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			pair, r := replicatedRig(t, engine)
			values := map[*caller][][]byte{}
			for _, name := range confirmedWrites {
				far, near := r.try(t, patterns[name])
				cut := forwarder.Cut{At: far.request(healthyRequests[name].first), Applied: true}
				require.True(t, r.network.CutDuring(cut, func() { require.NoError(t, far.call(far, t.Context()), name) }))
				require.Equal(t, 1, near.effects(t), name)
				values[near] = near.values(t)
			}
			lost := pair.leader()
			lost.end()
			require.NoError(t, pair.promote(t.Context()))
			require.NoError(t, pair.follow(context.Background(), lost.dir)) // the cluster ends it
			promoted := guardOn(t, site{engine, pair.leader().dir}.openPatient(t, 1))
			for c, want := range values {
				require.Len(t, want, 1)
				require.Equal(t, want, c.join(t, promoted).values(t))
			}
		})
	}
}

// A write that only the primary has is not confirmed, because a failover would undo it.
func TestUnreplicatedWriteIsNotConfirmed(t *testing.T) {
	needs.Time(t)
	for _, engine := range serverEngines {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			pair, r := replicatedRig(t, engine)
			for _, name := range confirmedWrites {
				t.Run(name, func(t *testing.T) {
					far, near := r.try(t, patterns[name])
					before := near.values(t)
					err := far.callWithoutReplica(t, pair, healthyRequests[name].first)
					assert.Error(t, err, "a write was confirmed that a failover would undo")
					assert.NotEqual(t, before, near.values(t), "the primary does not have the write")
				})
				require.True(t, pair.follower().signal(syscall.SIGCONT))
				require.NoError(t, pair.inStep(t.Context()))
			}
		})
	}
}

// callWithoutReplica stops the replica before the call's write, which is its nth request, and drops
// the answer. The call is canceled a second later.
func (c *caller) callWithoutReplica(t *testing.T, pair *servers, n int) (err error) {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	isWrite := c.request(n)
	cut := forwarder.Cut{Applied: true}
	cut.At = func(request []byte) bool {
		if !isWrite(request) {
			return false
		}
		assert.True(t, pair.follower().signal(syscall.SIGSTOP))
		if c.sql != nil {
			background.Go(func() { assert.NoError(t, soon(t.Context(), c.endWaitingCommit)) })
		}
		return true
	}
	cut.Meanwhile = func() {
		background.Go(func() {
			pause(ctx, time.Second)
			cancel()
			c.network.Reset() // canceling does not end Redis's WAIT
		})
	}
	require.True(t, c.network.CutDuring(cut, func() { err = c.call(c, ctx) }))
	return err
}

// endWaitingCommit ends a session that waits for the standby. PostgreSQL then shows its write.
func (r *rig) endWaitingCommit(ctx context.Context) error {
	ended, err := r.sql.Exec(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%records%'")
	if err == nil && ended.RowsAffected() == 0 {
		return errors.New("no commit waits for the standby")
	}
	return err
}

// values returns the value of each of the trial's records.
func (c *caller) values(t *testing.T) (values [][]byte) {
	for rec, err := range c.guard.Store().Scan(t.Context(), idem.Query{Prefix: c.key.Scope}) {
		require.NoError(t, err)
		values = append(values, rec.Value)
	}
	return values
}
