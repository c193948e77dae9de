// Package promise checks idem's promise end to end on any store, against the rules of package ledger.
//
// Duplicates of each key arrive concurrently at several guards. The work succeeds, returns plain errors, fails permanently,
// times out, panics and runs slowly, under every recovery policy. Meanwhile clients cancel, and operators resolve, expire,
// export, snapshot and compact. Acknowledged results must replay from each guard, each backup and the reopened store.
//
// Nothing is killed here; examples/cluster does that. So the checker also requires that the attempts of a key never overlap,
// that their fencing tokens increase, and that every outcome is recorded.
//
// In fake time, owners then stall for longer than their leases. Each must continue unless its key was taken.
//
// The seed determines each key's policy, work and clients. It does not determine how goroutines are scheduled.
package promise

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/ledger"
	"github.com/idembolt/idem/migrate"
)

// Values for System.Tick.
const (
	// RealTime makes slow work last over a second, which outlasts the stores' background intervals.
	RealTime = 10 * time.Millisecond
	// Renewing makes slow work last long enough to renew its lease.
	Renewing = lease / 2 / slowTicks
	// FakeTime, for a synctest bubble, makes slow work last two leases.
	FakeTime = 2 * lease / slowTicks
)

const (
	lease     = 30 * time.Second // long enough to survive a busy machine
	slowTicks = 120
	inFlight  = 64 // keys
)

// System is the deployment under test.
type System struct {
	// Stores share their records, and get one guard each. They must be empty and implement idem.SecretKeeper.
	// If they are *migrate.Store, the migration runs from start to finish under load.
	Stores []idem.Store
	// File, if not nil, lends the underlying file for a snapshot or compaction.
	File func(context.Context, func(*idem.BoltStore) error) error
	// Reopen, if not nil, is called after the guards are closed. It returns the store as a new process would open it.
	Reopen func() idem.Store
	// Keys is the number of keys. There are more until the migration and the faults have ended.
	Keys int
	// Tick is the unit of all delays.
	Tick time.Duration
	// Faults run one after another under load. Each disrupts the stores for a few seconds and returns when the server is back.
	// Calls may then fail, but every outcome must still be recorded. All keys fail closed, so that no takeover excuses a lost one.
	Faults []Fault
}

// Check runs the workload and fails the test if the promise is broken.
func Check(t *testing.T, random *rand.Rand, system System) {
	t.Helper()
	verdict := Run(t, random, system, t.Output())
	t.Log(verdict)
	if verdict.Broken() {
		t.Error("the promise was broken")
	}
}

// Run runs the workload, writes violations to log, and returns the ledger. It stops early after a violation.
func Run(t *testing.T, random *rand.Rand, system System, log io.Writer) *ledger.Ledger {
	t.Helper()
	ctx := t.Context()
	r := &run{System: system, ledger: ledger.New(log), dir: t.TempDir()}
	r.migration, _ = r.Stores[0].(*migrate.Store)
	for _, store := range r.Stores {
		guard, err := idem.New(store)
		if err != nil {
			t.Fatalf("create a guard: %v", err)
		}
		r.guards = append(r.guards, guard)
	}

	stop := r.startOperators(ctx, random)
	r.load(ctx, random)
	stop()
	if r.Tick == FakeTime {
		r.stallOwners(ctx)
	}

	for i, guard := range r.guards {
		r.must("close a guard", guard.Close())
		r.must("replay", r.replayRecovered(ctx, fmt.Sprint("store ", i), guard.Store()))
	}
	if r.Reopen != nil {
		r.must("replay", replay(ctx, "the reopened store", r.Reopen(), r.acknowledged()))
	}
	return r.ledger
}

type run struct {
	System
	ledger    *ledger.Ledger
	guards    []*idem.Guard
	migration *migrate.Store // nil if there is none
	dir       string
	injecting atomic.Bool
}

// load returns when each key has an acknowledged result. The first half of the keys start one after another: on an idle
// store the duplicates' claims collide, whereas a busy one queues them. The second half start in bursts.
func (r *run) load(ctx context.Context, random *rand.Rand) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, inFlight)
	for n := 0; (n < r.Keys || r.migrating() || r.injecting.Load()) && !r.ledger.Broken(); n++ {
		slots <- struct{}{}
		if n == r.Keys*2/3 && r.migrating() { // during the bursts
			running.Go(func() {
				r.must("switch", r.migration.Switch(ctx))
				r.sleep(10) // until Copy, calls move their own records
				r.must("copy", r.migration.Copy(ctx, nil))
			})
		}
		if n == r.Keys*2/3 && r.faulty() {
			r.injecting.Store(true)
			running.Go(func() { r.inject(ctx) })
		}
		j, clients := r.newJob(n, random), fork(random)
		running.Go(func() {
			j.submit(ctx, clients)
			j.contested()
			<-slots
		})
		if n < r.Keys/2 {
			<-j.contest.Done()
		}
		r.sleep(random.IntN(2))
		if r.injecting.Load() {
			r.sleep(8) // leaves slots, so that work is running at the next fault too
		}
	}
}

func (r *run) migrating() bool { return r.migration != nil && r.migration.Phase() != migrate.Moved }

// sleep waits whole ticks, so that in fake time many goroutines wake at the same instant and race.
func (r *run) sleep(ticks int) { time.Sleep(time.Duration(ticks) * r.Tick) }

func (r *run) must(what string, err error) {
	if err != nil {
		r.ledger.Violatef("%s: %v", what, err)
	}
}

// fork returns a source for another goroutine.
func fork(random *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(random.Uint64(), 0)) }

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }
