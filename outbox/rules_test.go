package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/relaytest"
	"github.com/idembolt/idem/outbox"
)

func underTest(t *testing.T) relaytest.Outbox {
	t.Helper()
	s, o := newOutbox(t)
	operator, err := outbox.New(s) // as the admin API has its own
	require.NoError(t, err)
	return relaytest.Outbox{
		Inspector: operator,
		Append:    func(events ...outbox.Event) { appendEvents(t, s, o, events...) },
		Start: func(publish relaytest.Publish, opts ...outbox.RelayOption) func() {
			r := start(t, o, publish, opts...)
			return func() { r.stop(t) }
		},
	}
}

func TestRelayRules(t *testing.T) {
	t.Parallel()
	relaytest.Run(t, underTest)
}

func TestDeliveryWakesTheBacklog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		relaytest.DeliveryWakesBacklog(t, underTest(t), func() { time.Sleep(48 * time.Hour) })
	})
}

func TestBusyReceiverDoesNotFloodOneThatIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := underTest(t)
		var up atomic.Bool
		var attempts, delivered atomic.Int32
		defer o.Start(func(_ context.Context, e outbox.Event) error {
			switch {
			case e.AggregateType == "graphs":
			case up.Load():
				delivered.Add(1)
			default:
				attempts.Add(1)
				return outbox.Unavailable(errors.New("not connected"))
			}
			return nil
		})()
		o.Append(event("a", 1))
		for range 300 {
			o.Append(outbox.Event{AggregateType: "graphs", AggregateID: "1", Type: "Measured"})
			time.Sleep(2 * time.Second)
		}
		require.Less(t, attempts.Load(), int32(36), "the back-off alone allows up to 18")

		up.Store(true)
		o.Append(event("b", 1))
		time.Sleep(2 * outbox.DefaultMinBackoff)
		require.EqualValues(t, 2, delivered.Load(), "the receiver's own delivery wakes its backlog")
	})
}

func TestDropDuringAnAttempt(t *testing.T) {
	t.Parallel()
	failure := errors.New("no")
	for i, outcome := range []error{nil, failure, outbox.Unavailable(failure), idem.Permanent(failure)} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, o := newOutbox(t)
				appendEvents(t, s, o, event("a", 1), event("a", 2), event("a", 3))
				answer := make(chan error)
				p := newPublisher(0, func(e outbox.Event, _ int) error {
					if e.ID == "a-1" {
						return <-answer
					}
					return nil
				})
				r := start(t, o, p.publish, outbox.WithBackoff(time.Hour, time.Hour))
				synctest.Wait()
				require.NoError(t, o.DropWaiting(t.Context(), "a-1", 1))
				require.NoError(t, o.DropWaiting(t.Context(), "a-2", 2))
				synctest.Wait()
				require.Empty(t, p.of("a"), "the aggregate waits for the attempt")
				answer <- outcome
				synctest.Wait()
				r.stop(t)
				require.Equal(t, map[string]int{"a-1": 1, "a-3": 1}, p.count)
				require.Equal(t, outbox.Stats{Published: 1}, stats(t, o))
				require.Empty(t, leftovers(t, s, outbox.DefaultBucket))
			})
		})
	}
}

func TestPlainErrorsBackOffAndLeaveNoNote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, o := newOutbox(t)
		appendEvents(t, s, o, event("a", 1))
		back := time.Now().Add(time.Hour)
		p := newPublisher(1, func(outbox.Event, int) error {
			if time.Now().Before(back) {
				return errors.New("no route")
			}
			return nil
		})
		r := start(t, o, p.publish)
		<-p.done
		r.stop(t)
		require.InDelta(t, 50, p.count["a-1"], 20, "one to two minutes apart")
		require.Equal(t, outbox.Stats{Published: 1, Failed: uint64(p.count["a-1"] - 1)}, stats(t, o))
		require.Empty(t, leftovers(t, s, outbox.DefaultBucket))
	})
}
