package brokertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

const (
	// hangLimit only ends a test that hangs.
	hangLimit = 3 * time.Minute
	// attemptLimit ends an attempt that the broker does not answer, or that the client repeats.
	attemptLimit = time.Second
	// maxAttempts is how many failures would park an event.
	maxAttempts = 2
)

// Destination is a stream, topic or queue that receives both events and dead letters.
type Destination struct {
	// Publish publishes an event to the destination.
	Publish func(context.Context, outbox.Event) error
	// Reject sends a message with this ID to a consumer elsewhere, whose handler fails permanently,
	// and runs that consumer until ctx ends. It publishes each dead letter through attempt.
	Reject func(ctx context.Context, id string, attempt Attempt, opts ...outbox.RelayOption) error
	// Stored returns the IDs of the events and whole dead letters that the destination has.
	Stored func() []string
}

// Attempt calls publish once, and records the result.
type Attempt func(ctx context.Context, publish func(context.Context) error) error

// ErrRejected is the handler's error in Destination.Reject.
var ErrRejected = idem.Permanent(errors.New("not an order"))

// Outage tests that every event and dead letter arrives, although the destination rejects it more
// often than it has attempts. The rejection has begun, and Outage calls end to lift it.
func Outage(t *testing.T, d Destination, end func()) {
	t.Helper()
	const letter = "letter"
	events := []outbox.Event{separateEvent("a"), separateEvent("b"), separateEvent("c")}
	want := []string{"a", "b", "c", letter}
	seen := &results{failures: map[string]int{}, accepted: map[string]bool{}}

	ctx, cancel := context.WithCancel(t.Context())
	var consuming sync.WaitGroup
	defer consuming.Wait()
	defer cancel()
	consuming.Go(func() {
		if err := d.Reject(ctx, letter, seen.attempt(letter), soon, outbox.WithMaxAttempts(maxAttempts)); err != nil {
			t.Error(err)
		}
	})
	s, stop := startRelay(t, events, func(ctx context.Context, e outbox.Event) error {
		return seen.attempt(e.ID)(ctx, func(ctx context.Context) error { return d.Publish(ctx, e) })
	}, outbox.WithMaxAttempts(maxAttempts))
	defer stop()

	for _, id := range want {
		await(t, "the attempts of "+id, func() bool {
			failures, accepted := seen.of(id)
			return accepted || failures > 2*maxAttempts || s.stats(t).Parked > 0
		})
		if failures, accepted := seen.of(id); accepted {
			t.Errorf("%s counted as published during the outage, after %d failures", id, failures)
		}
	}
	end()
	await(t, "an empty outbox and the dead letter", func() bool {
		_, accepted := seen.of(letter)
		return accepted && s.stats(t).Depth == 0
	})
	expectArrivals(t, d, s, want, 0)
}

// TooLarge tests that an event with a payload of this size is parked, and that the next arrives.
// Concurrent events, which would be too large together, must not fail. A quarter of size must fit.
func TooLarge(t *testing.T, d Destination, size int) {
	t.Helper()
	const parts, concurrent = 4, 2 * outbox.DefaultWorkers
	large := event("large")
	large.Payload = make([]byte, size)
	events, want := []outbox.Event{event("a"), large, event("b")}, []string{"a", "b"}
	for i := range concurrent {
		e := separateEvent(fmt.Sprintf("part-%02d", i))
		e.Payload = make([]byte, size/parts)
		events, want = append(events, e), append(want, e.ID)
	}
	s, stop := startRelay(t, events, d.Publish)
	defer stop()
	await(t, "an empty outbox", func() bool { return s.stats(t).Depth == 0 })
	if failed := s.stats(t).Failed; failed != outbox.DefaultMaxAttempts {
		t.Errorf("%d attempts have failed, not the %d of the large event", failed, outbox.DefaultMaxAttempts)
	}
	expectArrivals(t, d, s, want, 1)
}

// separateEvent returns an event that waits for no other.
func separateEvent(id string) outbox.Event {
	e := event(id)
	e.AggregateID = id
	return e
}

// startRelay publishes the events from a new outbox until stop is called.
func startRelay(t *testing.T, events []outbox.Event, publish func(context.Context, outbox.Event) error,
	opts ...outbox.RelayOption,
) (s *service, stop func()) {
	t.Helper()
	s = newService(t)
	must(t, s.store.Update(t.Context(), func(tx *idem.Tx) error { return s.events.Append(tx, events...) }))
	relay, err := outbox.NewRelay(s.events, publish, append(opts, soon)...)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var relaying sync.WaitGroup
	relaying.Go(func() {
		if err := relay.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	return s, func() { cancel(); relaying.Wait() }
}

func (s *service) stats(t *testing.T) outbox.Stats {
	t.Helper()
	stats, err := s.events.Stats(t.Context())
	must(t, err)
	return stats
}

// expectArrivals ignores copies, which a retry after a timeout may add.
func expectArrivals(t *testing.T, d Destination, s *service, want []string, parked uint64) {
	t.Helper()
	got := slices.Compact(slices.Sorted(slices.Values(d.Stored())))
	if !slices.Equal(got, want) {
		t.Errorf("the broker has %q, not %q", got, want)
	}
	if got := s.stats(t).Parked; got != parked {
		t.Errorf("%d events are parked, not %d", got, parked)
	}
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(hangLimit); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// results records how the attempts to publish each ID have ended.
type results struct {
	mu       sync.Mutex
	failures map[string]int
	accepted map[string]bool
}

func (r *results) attempt(id string) Attempt {
	return func(ctx context.Context, publish func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, attemptLimit)
		defer cancel()
		err := publish(ctx)
		r.mu.Lock()
		defer r.mu.Unlock()
		if err != nil {
			r.failures[id]++
		} else {
			r.accepted[id] = true
		}
		return err
	}
}

func (r *results) of(id string) (failures int, accepted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures[id], r.accepted[id]
}
