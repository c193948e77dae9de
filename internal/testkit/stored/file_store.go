package stored

import (
	"context"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/outbox"
)

// FileStore returns the cases that need a file store. The writer must be killed afterwards: it leaves an attempt
// running and a lock held.
func FileStore() Cases {
	own := func(r *Run) (*idem.Guard, func()) { return r.Guard, func() {} }
	return Join(abandonedSteps("running", lease, own), Cases{
		"bucket": bucket, "inbox": messages, "outbox": events, "running": running, "running-lock": heldLock,
	})
}

// Shared returns the cases for a shared journal: enough writes to begin one, and too few to fill it.
func Shared() Cases { return Join(derivedKeys(), Cases{"steps": steps, "running": running}) }

// lease is short because a replay may have to wait until it expires.
const lease = 2 * time.Second

func (r *Run) file() *idem.BoltStore {
	s, err := r.Guard.BoltStore()
	Check(r.T, err)
	return s
}

func bucket(r *Run) {
	res, err := idem.DoTx(r.Context(), r.Guard, r.Key, 1, func(_ context.Context, tx *idem.Tx) (string, error) {
		return r.Effect(), tx.Bucket("ledger").Put([]byte("total"), []byte(r.Effect()))
	})
	r.Observe(res.Value, err)
	Check(r.T, r.file().Update(r.Context(), func(tx *idem.Tx) error { return tx.Bucket("ledger").Append([]byte(r.Effect())) }))
	Check(r.T, r.file().View(r.Context(), func(tx *idem.Tx) error {
		for pair, err := range tx.Bucket("ledger").Range(nil, nil) {
			r.Observe(string(pair.Value), err)
		}
		return nil
	}))
}

func messages(r *Run) {
	in, err := inbox.New(r.Guard, "billing")
	Check(r.T, err)
	for _, id := range []string{"m-1", "a\x00\xff", strings.Repeat("long", 200)} {
		r.Observe(in.Handle(r.Context(), inbox.ID(id), func(context.Context, *idem.Tx) error { return nil }, inbox.WithContent(order{Cents: 5})))
	}
}

// Event returns an outbox event with every field set.
func Event(id string) outbox.Event {
	return outbox.Event{
		ID: id, AggregateType: "order", AggregateID: "1", Type: "paid", Payload: []byte{0, 255},
		Headers: map[string]string{"a": "é"}, TraceID: "trace", CreatedAt: time.Unix(1e9, 0),
	}
}

// ObserveEvents adds outbox entries to the answers.
func (r *Run) ObserveEvents(entries []outbox.Entry, err error) {
	Check(r.T, err)
	for _, entry := range entries {
		e := entry.Event
		r.Observe(e.ID, e.AggregateType, e.AggregateID, e.Type, e.Payload, e.Headers, e.TraceID, e.CreatedAt.UTC())
	}
}

// events leaves one event parked and one pending.
func events(r *Run) {
	box, err := outbox.New(r.file())
	Check(r.T, err)
	add := func(id string) {
		Check(r.T, r.file().Update(r.Context(), func(tx *idem.Tx) error { return box.Append(tx, Event(id)) }))
	}
	if r.Writing {
		add("parked")
		park(r, box)
	} else {
		Check(r.T, box.Retry(r.Context(), "parked"))
	}
	add(r.Effect())
	r.ObserveEvents(box.List(r.Context(), 0, 10))
}

func park(r *Run, box *outbox.Outbox) {
	relay, err := outbox.NewRelay(box, func(context.Context, outbox.Event) error { return errWork }, outbox.WithMaxAttempts(1))
	Check(r.T, err)
	ctx, stop := context.WithCancel(r.Context())
	ended := make(chan error)
	go func() { ended <- relay.Run(ctx) }()
	defer func() { stop(); Check(r.T, <-ended) }()
	for stats := (outbox.Stats{}); stats.Parked == 0; time.Sleep(time.Millisecond) {
		stats, err = box.Stats(ctx)
		Check(r.T, err)
	}
}

func running(r *Run) {
	policy := idem.Payments
	policy.Lease = lease
	reached := make(chan error)
	go func() {
		_, err := idem.Do(context.Background(), r.Guard, r.Key, 1, func(context.Context, *idem.Attempt) (int, error) {
			if r.Writing {
				reached <- nil
				select {} // until the process is killed
			}
			return 0, nil
		}, idem.WithPolicy(policy), idem.WithWait(time.Minute))
		reached <- err
	}()
	r.Observe(<-reached)
}

func heldLock(r *Run) {
	ttl := time.Hour
	if r.Writing {
		ttl = lease
	}
	locks, err := lock.New(r.Guard, "locks", lock.WithTTL(ttl))
	Check(r.T, err)
	held, err := locks.Lock(context.Background(), "leader")
	Check(r.T, err)
	r.Observe("fencing token increased:", held.Fence() > remember(r, "fence", held.Fence))
	if !r.Writing {
		Check(r.T, held.Unlock(r.Context()))
	}
}
