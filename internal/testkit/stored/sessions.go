package stored

import (
	"context"
	"testing"
	"time"

	"github.com/idembolt/idem"
)

// Sessions returns the cases that leave an attempt in progress on a server. Their leases outlast the replay, so only the
// session decides. The writer must exit afterwards, and ExpireSession must run before the server is dumped.
func Sessions(connect Connect) Cases {
	closing := func(r *Run) (*idem.Guard, func()) {
		store := connect(r.T, time.Hour)
		g, err := idem.New(store)
		Check(r.T, err)
		return g, func() { Check(r.T, store.Close()) }
	}
	closed := session{timeout: time.Hour, closed: true}.attempt(connect)
	return Join(abandonedSteps("session", time.Hour, closing), Cases{
		"session-open":    session{timeout: time.Hour}.attempt(connect),
		"session-closed":  closed,
		"session-expired": session{timeout: 2 * time.Second, wait: 30 * time.Second}.attempt(connect),
		"session-unresolved": func(r *Run) {
			if r.Writing {
				closed(r)
				return
			}
			r.resolve(time.Hour + idem.Payments.Retention) // a claim's retention counts from the end of its lease
		},
	})
}

type session struct {
	timeout time.Duration
	closed  bool
	wait    time.Duration // of the duplicate: a restarted server trusts a missing session for its timeout
}

func (s session) attempt(connect Connect) func(*Run) {
	policy := idem.Payments
	policy.Lease = time.Hour
	return func(r *Run) {
		if r.Writing {
			s.abandon(r, connect(r.T, s.timeout), policy)
			return
		}
		rec, err := r.Guard.Store().Get(r.Context(), r.Key)
		r.Observe("stored:", rec.State, err)
		res, err := idem.Do(r.Context(), r.Guard, r.Key, 1, func(ctx context.Context, _ *idem.Attempt) (string, error) { return r.work(ctx) },
			idem.WithPolicy(policy), idem.WithWait(s.wait))
		r.Observe("duplicate:", res.Value, err)
	}
}

func (s session) abandon(r *Run, store Server, policy idem.Policy) {
	g, err := idem.New(store)
	Check(r.T, err)
	reached := make(chan error)
	go func() {
		_, err := idem.Do(context.Background(), g, r.Key, 1, func(context.Context, *idem.Attempt) (string, error) {
			reached <- nil
			select {} // until the process exits
		}, idem.WithPolicy(policy))
		reached <- err
	}()
	Check(r.T, <-reached)
	if s.closed {
		Check(r.T, store.Close())
	}
}

// ExpireSession waits until the server has removed the short session. In a dump, which is dated 2200, it would never expire.
func ExpireSession(t *testing.T, connect Connect) {
	store := connect(t, time.Minute)
	rec, err := store.Get(t.Context(), idem.Key{Scope: "case", ID: "session-expired"})
	Check(t, err)
	for deadline := time.Now().Add(time.Minute); idem.Running(store, rec); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the session of %s did not expire", rec.Owner)
		}
	}
	Check(t, store.Close())
	Check(t, connect(t, time.Minute).Close()) // PostgreSQL removes expired sessions when another begins
}
