// Package polled checks that a replay never extends a record: a key that is called continuously runs again when its retention
// ends, and no earlier. tests/expiry runs it on the local stores, examples/cluster on the servers, and examples/sql on markers.
package polled

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/idembolt/idem"
)

// Call calls work unless the key is replayed.
type Call func(key idem.Key, retention time.Duration, work func() error) error

// Timing adapts the check to a clock.
type Timing struct {
	Retention time.Duration
	// Early and Late bound how far the subject's expiry may be from the end of the retention on the test's clock.
	Early, Late time.Duration
}

var (
	// FakeTime is for a synctest bubble. Its retention is no multiple of the time for which a cache keeps a copy.
	FakeTime = Timing{Retention: 210 * time.Second}
	// ServerTime is for a store that estimates the clock of its server.
	ServerTime = Timing{Retention: 2 * time.Second, Early: 250 * time.Millisecond, Late: 250 * time.Millisecond}
)

// Do returns the Call of idem.Do on a new guard.
func Do(t *testing.T, store idem.Store) Call {
	t.Helper()
	g, err := idem.New(store)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() }) // the store's owner checks its state
	return func(key idem.Key, retention time.Duration, work func() error) error {
		_, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, work() },
			idem.WithRetention(retention))
		return err
	}
}

// row is a key and what is known about its runs.
type row struct {
	id      string
	outcome error
	factor  time.Duration // of the retention, in every call after the first

	runs          int
	ran, returned time.Time // the first run's retention begins between these
}

// Check polls each key of its table through the hosts in turn, until it has run twice.
func Check(t *testing.T, timing Timing, hosts ...Call) {
	t.Helper()
	table := []*row{
		{id: "completed", factor: 1},
		{id: "failed", factor: 1, outcome: idem.Permanent(errors.New("declined"))},
		{id: "replayed-with-a-longer-retention", factor: 100},
	}
	for turn, pending := 0, true; pending; turn++ {
		pending = false
		for _, r := range table {
			if r.runs < 2 {
				r.poll(t, timing, hosts[turn%len(hosts)])
				pending = true
			}
		}
		time.Sleep(timing.Retention / 20)
	}
}

func (r *row) poll(t *testing.T, timing Timing, call Call) {
	t.Helper()
	first, retention, began := r.runs == 0, timing.Retention, time.Now()
	if !first {
		retention *= r.factor
	}
	var ran time.Time
	err := call(idem.Key{Scope: "polled", ID: r.id}, retention, func() error {
		ran = time.Now()
		r.runs++
		return r.outcome
	})
	switch {
	case err != nil && (r.outcome == nil || !errors.Is(err, idem.ErrFailed)):
		t.Fatalf("%s: %v", r.id, err)
	case r.runs == 0:
		t.Fatalf("%s: the first call did not run", r.id)
	case first:
		r.ran, r.returned = ran, time.Now()
	case r.runs > 1 && ran.Sub(r.ran) < timing.Retention-timing.Early:
		t.Fatalf("%s ran again after %s, within its retention of %s", r.id, ran.Sub(r.ran), timing.Retention)
	case r.runs == 1 && began.Sub(r.returned) >= timing.Retention+timing.Late:
		t.Fatalf("%s was replayed after %s, beyond its retention of %s", r.id, began.Sub(r.returned), timing.Retention)
	}
}
