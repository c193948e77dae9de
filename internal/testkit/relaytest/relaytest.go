// Package relaytest holds the tests that the relay of every kind of outbox must pass.
package relaytest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/outbox"
)

// hangLimit only ends a test that hangs.
const hangLimit = time.Minute

// Publish is a relay's publish function.
type Publish = func(context.Context, outbox.Event) error

// Outbox is an empty outbox under test.
type Outbox struct {
	outbox.Inspector
	// Append commits events.
	Append func(...outbox.Event)
	// Start runs a relay until stop is called.
	Start func(publish Publish, opts ...outbox.RelayOption) (stop func())
}

// Run runs every test on a new outbox.
func Run(t *testing.T, open func(*testing.T) Outbox) {
	t.Helper()
	for _, c := range parkingCases() {
		t.Run(c.name, func(t *testing.T) { c.run(t, open(t)) })
	}
	for _, c := range hungCases {
		t.Run(c.name, func(t *testing.T) { c.run(t, open(t)) })
	}
	for name, mark := range failureMarks {
		t.Run("the cause of "+name, func(t *testing.T) { showsCause(t, open(t), mark) })
	}
	t.Run("every parked event is logged", func(t *testing.T) { logsParked(t, open(t)) })
	t.Run("one worker serves all types", func(t *testing.T) { oneWorker(t, open(t)) })
	t.Run("drop without a relay", func(t *testing.T) { dropWithoutRelay(t, open(t)) })
	t.Run("drop during the back-off", func(t *testing.T) { dropDuringBackoff(t, open(t)) })
	t.Run("drop takes only the named event", func(t *testing.T) { dropOnlyNamed(t, open(t)) })
	t.Run("drop under load", func(t *testing.T) { dropUnderLoad(t, open(t)) })
}

// add appends events of one aggregate, and returns all that wait.
func (o Outbox) add(t *testing.T, ids ...string) []outbox.Entry {
	t.Helper()
	var events []outbox.Event
	for _, id := range ids {
		events = append(events, outbox.Event{ID: id, AggregateType: "order", AggregateID: "1", Type: "Changed"})
	}
	o.Append(events...)
	return o.waiting(t)
}

func (o Outbox) waiting(t *testing.T) []outbox.Entry {
	t.Helper()
	entries, err := o.List(t.Context(), 0, 1000)
	require.NoError(t, err)
	return entries
}

func (o Outbox) stats(t *testing.T) outbox.Stats {
	t.Helper()
	s, err := o.Stats(t.Context())
	require.NoError(t, err)
	return s
}

func (o Outbox) awaitEmpty(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool { return len(o.waiting(t)) == 0 }, hangLimit, time.Millisecond)
}

// broker records the events that arrive.
type broker struct {
	mu      sync.Mutex
	arrived []string
}

func (b *broker) publish(_ context.Context, e outbox.Event) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.arrived = append(b.arrived, e.ID)
	return nil
}

func (b *broker) ids() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.arrived)
}

func numbered(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprint("e-", i))
	}
	return ids
}
