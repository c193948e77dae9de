package relaytest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/outbox"
)

// addOfType appends so many events to each of so many aggregates.
func (o Outbox) addOfType(kind string, aggregates, each int) {
	var events []outbox.Event
	for i := range aggregates * each {
		events = append(events, outbox.Event{AggregateType: kind, AggregateID: fmt.Sprint(i % aggregates), Type: "Changed"})
	}
	o.Append(events...)
}

func awaitCount(t *testing.T, n *atomic.Int64, want int) {
	t.Helper()
	require.Eventually(t, func() bool { return n.Load() >= int64(want) }, hangLimit, time.Millisecond)
}

// hungCase is a backlog for receivers that never answer, ahead of the events of a healthy one.
type hungCase struct {
	name                    string
	types, aggregates, each int
}

var hungCases = []hungCase{
	{"a receiver hangs", 1, 50, 1},
	{"a receiver hangs with more aggregates than a relay keeps", 1, 4500, 1},
	{"receivers hang with more events than a relay keeps", 3, outbox.DefaultWorkers, 200},
}

func (c hungCase) run(t *testing.T, o Outbox) {
	t.Helper()
	for i := range c.types {
		o.addOfType(fmt.Sprint("archive", i), c.aggregates, c.each)
	}
	o.addOfType("graphs", 50, 1)
	var healthy, others atomic.Int64
	back := make(chan struct{})
	defer o.Start(func(ctx context.Context, e outbox.Event) error {
		if e.AggregateType == "graphs" {
			healthy.Add(1)
			return nil
		}
		others.Add(1)
		select {
		case <-back:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})()
	awaitCount(t, &healthy, 50)
	o.addOfType("graphs", 1, 1)
	awaitCount(t, &healthy, 51)
	awaitCount(t, &others, c.types*outbox.DefaultWorkers)
	require.EqualValues(t, c.types*outbox.DefaultWorkers, others.Load(), "each type has its workers, and no more")

	close(back)
	awaitCount(t, &others, c.types*c.aggregates*c.each)
	o.awaitEmpty(t)
	require.EqualValues(t, c.types*c.aggregates*c.each, others.Load())
}

func oneWorker(t *testing.T, o Outbox) {
	t.Helper()
	for i := range 5 {
		o.addOfType(fmt.Sprint("type", i), 4, 1)
	}
	var running, overlaps atomic.Int64
	defer o.Start(func(context.Context, outbox.Event) error {
		if running.Add(1) > 1 {
			overlaps.Add(1)
		}
		defer running.Add(-1)
		time.Sleep(time.Millisecond)
		return nil
	}, outbox.WithWorkers(1))()
	o.awaitEmpty(t)
	require.Zero(t, overlaps.Load())
}

// DeliveryWakesBacklog checks that one event that gets through ends the back-off of the others.
// prolong returns when the back-off of every waiting event has grown to many minutes.
func DeliveryWakesBacklog(t *testing.T, o Outbox, prolong func()) {
	t.Helper()
	const sensors, each = 5, 3
	var up atomic.Bool
	var delivered atomic.Int64
	o.addOfType("sensor", sensors, each)
	defer o.Start(func(context.Context, outbox.Event) error {
		if !up.Load() {
			return outbox.Unavailable(errors.New("not connected"))
		}
		delivered.Add(1)
		return nil
	}, outbox.WithBackoff(10*time.Millisecond, 24*time.Hour))()
	prolong()
	up.Store(true)
	o.addOfType("door", 1, 1)
	awaitCount(t, &delivered, sensors*each+1)
}
