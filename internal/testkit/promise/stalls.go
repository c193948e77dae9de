package promise

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

// stallPoint is where an owner stalls.
type stallPoint string

const (
	afterClaim    stallPoint = "after the claim"
	beforeRenewal stallPoint = "before a renewal"
	afterRenewal  stallPoint = "after a renewal"
)

// stalling is a store whose caller stalls once, whatever its deadline.
type stalling struct {
	idem.Store
	capability.Optional
	at      stallPoint
	stall   func()
	stalled atomic.Bool
}

func (s *stalling) reach(p stallPoint) {
	if p == s.at && !s.stalled.Swap(true) {
		s.stall()
	}
}

func (s *stalling) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	defer s.reach(afterClaim)
	return s.Store.Create(ctx, rec)
}

func (s *stalling) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	s.reach(beforeRenewal)
	defer s.reach(afterRenewal)
	return s.Store.Swap(ctx, version, rec)
}

// interference is what others do while an owner stalls.
type interference struct {
	name  string
	takes bool // the owner loses the key
	do    func(context.Context, *idem.Guard, idem.Key) error
}

const (
	successor = "the successor's result"
	expired   = "expired"
)

var stallPolicy = idem.Policy{Retention: 4 * lease, Lease: lease}

func duplicate(recovery idem.Recovery, want error) func(context.Context, *idem.Guard, idem.Key) error {
	return func(ctx context.Context, g *idem.Guard, key idem.Key) error {
		policy := stallPolicy
		policy.OnInterrupted = recovery
		_, err := idem.Do(ctx, g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return successor, nil }, idem.WithPolicy(policy))
		if !errors.Is(err, want) {
			return errors.Join(errors.New("a duplicate got the wrong answer"), err)
		}
		return nil
	}
}

func reconciles(v idem.Verdict) idem.Recovery {
	return idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return v, nil })
}

var interferences = []interference{
	{"left alone", false, func(context.Context, *idem.Guard, idem.Key) error { return nil }},
	{"seen as interrupted", false, duplicate(idem.FailClosed(), idem.ErrInterrupted)},
	{"reconciled without a verdict", false, duplicate(reconciles(idem.StillUnknown()), idem.ErrInterrupted)},
	{"reconciled", true, duplicate(reconciles(idem.Done(successor)), nil)},
	{"run again", true, duplicate(idem.Rerun(), nil)},
	{"resolved", true, func(ctx context.Context, g *idem.Guard, key idem.Key) error {
		_, err := g.Settle(ctx, key, idem.Done(successor), "the owner stalls")
		return err
	}},
	{"purged", true, func(ctx context.Context, g *idem.Guard, key idem.Key) error {
		rec, err := g.Store().Get(ctx, key)
		return errors.Join(err, g.Store().Delete(ctx, key, rec.Version))
	}},
	{expired, true, func(context.Context, *idem.Guard, idem.Key) error { time.Sleep(stallPolicy.Retention); return nil }},
}

// stallOwners stalls an owner at each point, with each interference.
func (r *run) stallOwners(ctx context.Context) {
	for _, at := range []stallPoint{afterClaim, beforeRenewal, afterRenewal} {
		for _, others := range interferences {
			key := idem.Key{Scope: "stall", ID: fmt.Sprintf("%s, %s", at, others.name)}
			r.must(key.String(), r.stallOwner(ctx, key, at, others))
		}
	}
}

func (r *run) stallOwner(ctx context.Context, key idem.Key, at stallPoint, others interference) error {
	var resumed atomic.Pointer[time.Time]
	store := &stalling{Store: r.Stores[0], Optional: capability.OptionalOf(r.Stores[0]), at: at, stall: func() {
		time.Sleep(2 * lease)
		r.must(key.String(), others.do(ctx, r.guards[len(r.guards)-1], key))
		now := time.Now()
		resumed.Store(&now)
	}}
	policy := stallPolicy
	policy.OnInterrupted = reconciles(idem.StillUnknown())
	if others.name == expired {
		policy.OnInterrupted = idem.Rerun() // any other claim outlives its retention
	}
	owner, err := idem.New(store, idem.WithPolicy(policy))
	if err != nil {
		return err
	}
	var workedUntil time.Time
	_, err = idem.Do(ctx, owner, key, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
		defer func() { workedUntil = time.Now() }()
		select {
		case <-ctx.Done():
		case <-time.After(10 * lease):
		}
		return "the owner's result", context.Cause(ctx)
	})
	switch closed := owner.Close(); {
	case closed != nil || !others.takes:
		return errors.Join(err, closed)
	case err == nil:
		return errors.New("the owner recorded a result for a key that it had lost")
	case resumed.Load() == nil || workedUntil.Sub(*resumed.Load()) > time.Second:
		return fmt.Errorf("the owner did not stop when it resumed: %w", err)
	}
	return nil
}
