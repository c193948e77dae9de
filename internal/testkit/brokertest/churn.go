package brokertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

const (
	aggregates = 8
	eventsEach = 40
	consumers  = 2
)

// Churn takes events of several aggregates through a broker that restarts, from a relay to consumers that are stopped and started all the time
// and fail now and then. The test fails if an event does not have its effect once, or, if ordered, not in its aggregate's order.
func Churn(t *testing.T, a Adapter, ordered bool) {
	address, restart := a.start(t)
	c := &churn{service: newService(t), t: t, ordered: ordered, ended: make(chan struct{})}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var running sync.WaitGroup
	running.Go(func() { c.place(ctx) })
	broker, _ := a.connect(t, address)
	running.Go(func() { c.inTurns(ctx, func(ctx context.Context) error { return c.relay(ctx, broker) }) })
	for range consumers {
		broker, _ := a.connect(t, address)
		running.Go(func() {
			c.inTurns(ctx, func(ctx context.Context) error { return broker.Consume(ctx, c.handle, soon, outbox.WithMaxAttempts(0)) })
		})
	}
	for range 2 {
		time.Sleep(200 * time.Millisecond)
		restart()
	}
	if !c.completes() {
		stats, err := c.events.Stats(ctx)
		t.Errorf("only %d events have had their effect, %d are in the outbox: %v", c.total(), stats.Depth, err)
	}
	stop()
	running.Wait()
}

type churn struct {
	*service
	t       *testing.T
	ordered bool
	ended   chan struct{} // closed when all events have had their effect
}

// completes waits for all effects, and returns false after two minutes without one. The total time has no limit: each stopped
// consumer can cost a redelivery timeout, and a slow machine handles few events between two stops.
func (c *churn) completes() bool {
	for {
		before := c.total()
		select {
		case <-c.ended:
			return true
		case <-time.After(2 * time.Minute):
		}
		if c.total() == before {
			return false
		}
	}
}

// place appends the events, one of each aggregate at a time.
func (c *churn) place(ctx context.Context) {
	for number := range eventsEach {
		if err := c.store.Update(ctx, func(tx *idem.Tx) error {
			for a := range aggregates {
				id := fmt.Sprintf("a%d/%d", a, number)
				e := outbox.Event{ID: id, AggregateType: "order", AggregateID: fmt.Sprint("a", a), Type: "Placed"}
				if err := c.events.Append(tx, e); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			c.t.Error(err)
		}
	}
}

// inTurns has a part stopped and started. A turn may fail: the broker may be away when it begins.
func (c *churn) inTurns(ctx context.Context, part func(context.Context) error) {
	for ctx.Err() == nil {
		turn, stop := context.WithTimeout(ctx, 100*time.Millisecond+rand.N(400*time.Millisecond))
		if err := part(turn); err != nil {
			c.t.Log(err)
			<-turn.Done()
		}
		stop()
	}
}

// relay gives up what it is publishing when its turn ends: the next one cannot know whether the broker has it.
func (c *churn) relay(ctx context.Context, broker Broker) error {
	relay, err := outbox.NewRelay(c.events, broker.Publish, soon, outbox.WithGrace(0))
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}

func (c *churn) handle(ctx context.Context, id string) error {
	all := false
	_, err := c.inbox.Handle(ctx, id, func(_ context.Context, tx *idem.Tx) (err error) {
		if all, err = c.count(tx, id); err == nil && rand.N(10) == 0 {
			err = errors.New("it fails now and then")
		}
		return err
	})
	if err == nil && all {
		close(c.ended)
	}
	return err
}

// count reports whether all events have had their effect.
func (c *churn) count(tx *idem.Tx, id string) (all bool, err error) {
	aggregate, number, _ := strings.Cut(id, "/")
	times, timesErr := add(tx, id)
	place, placeErr := add(tx, aggregate)
	total, totalErr := add(tx, "total")
	if err := errors.Join(timesErr, placeErr, totalErr); err != nil {
		return false, err
	}
	if times > 1 || c.ordered && number != strconv.Itoa(place-1) {
		c.t.Errorf("%s has its effect %d times, this time as number %d", id, times, place-1)
	}
	return total == aggregates*eventsEach, nil
}

// total returns how many events have had their effect.
func (c *churn) total() (n int) {
	if err := c.store.View(context.Background(), func(tx *idem.Tx) (err error) {
		n, err = effects(tx, "total")
		return err
	}); err != nil {
		c.t.Error(err)
	}
	return n
}
