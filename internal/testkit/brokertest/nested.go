package brokertest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/saga"
)

// Work is the work for one message.
type Work func(context.Context) error

// Outer guards the work for a message, and returns what the handler of a consumer would.
type Outer func(ctx context.Context, id string, work Work) error

// Outers returns the ways in which a guard on a file can guard a handler.
func Outers(t *testing.T) map[string]Outer {
	s := newService(t)
	type none = struct{}
	do := func(ctx context.Context, id string, fn func(context.Context, *idem.Attempt) (none, error)) error {
		_, err := idem.Do(ctx, s.guard, idem.Key{Scope: "order", ID: id}, nil, fn)
		return err
	}
	doTx := func(opts ...idem.CallOption) Outer {
		return func(ctx context.Context, id string, work Work) error {
			fn := func(ctx context.Context, _ *idem.Tx) (none, error) { return none{}, work(ctx) }
			_, err := idem.DoTx(ctx, s.guard, idem.Key{Scope: "order", ID: id}, nil, fn, opts...)
			return err
		}
	}
	reserve := func(context.Context) (none, error) { return none{}, nil }
	return map[string]Outer{
		"Do": func(ctx context.Context, id string, work Work) error {
			return do(ctx, id, func(ctx context.Context, _ *idem.Attempt) (none, error) { return none{}, work(ctx) })
		},
		"DoTx":             doTx(),
		"DoTx-KeepFailure": doTx(idem.WithKeepFailure()),
		"Step": func(ctx context.Context, id string, work Work) error {
			return do(ctx, id, func(ctx context.Context, a *idem.Attempt) (none, error) {
				if _, err := idem.Step(ctx, a, "reserve", reserve); err != nil {
					return none{}, err
				}
				return idem.Step(ctx, a, "work", func(ctx context.Context) (none, error) { return none{}, work(ctx) })
			})
		},
		"saga": func(ctx context.Context, id string, work Work) error {
			return do(ctx, id, saga.Func(func(ctx context.Context, s *saga.Saga) (none, error) {
				if _, err := saga.Step(ctx, s, "reserve", reserve, func(context.Context, none) error { return nil }); err != nil {
					return none{}, err
				}
				return saga.Step(ctx, s, "work", func(ctx context.Context) (none, error) { return none{}, work(ctx) }, nil)
			}))
		},
		"Inbox": func(ctx context.Context, id string, work Work) error {
			_, err := s.inbox.Handle(ctx, id, func(ctx context.Context, _ *idem.Tx) error { return work(ctx) })
			return err
		},
	}
}

var errCharge = errors.New("the charge failed")

// inner is a state in which the work for a message finds the key of its inner call.
type inner struct {
	name    string
	input   int               // of the earlier call; the work passes 0
	err     error             // what the inner function returns
	verdict *idem.Verdict     // an operator's, if any
	want    error             // what the inner call then returns
	mark    func(error) error // that the work puts around it, if any
	final   bool              // the first delivery makes a dead letter
}

func inners() []inner {
	notKept, otherType := idem.DoneNotKept(), idem.Done(1)
	return []inner{
		{name: "completed"},
		{name: "released", err: errCharge, want: errCharge},
		{name: "failed", err: idem.Permanent(errCharge), want: idem.ErrFailed, final: true},
		{name: "failed-Retryable", err: idem.Permanent(errCharge), want: idem.ErrFailed, mark: idem.Retryable},
		{name: "released-Permanent", err: errCharge, want: errCharge, mark: idem.Permanent, final: true},
		{name: "interrupted", err: idem.Unknown(errCharge), want: idem.ErrInterrupted},
		{name: "not-kept", err: idem.Unknown(errCharge), verdict: &notKept, want: idem.ErrValueNotKept},
		{name: "undecodable", err: idem.Unknown(errCharge), verdict: &otherType, want: idem.ErrUndecodable},
		{name: "mismatch", input: 1, want: idem.ErrMismatch, final: true},
		{name: "mismatch-Retryable", input: 1, want: idem.ErrMismatch, mark: idem.Retryable},
		{name: "not-kept-Permanent", err: idem.Unknown(errCharge), verdict: &notKept, want: idem.ErrValueNotKept, mark: idem.Permanent, final: true},
	}
}

// prepare brings a key into the state, and returns the inner call.
func (in inner) prepare(t *testing.T) Work {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	must(t, err)
	key := idem.Key{Scope: "charge", ID: "1"}
	charge := func(context.Context, *idem.Attempt) (string, error) { return "receipt", in.err }
	_, _ = idem.Do(t.Context(), g, key, in.input, charge) // the inner call reports the same
	if in.verdict != nil {
		_, err := g.Settle(t.Context(), key, *in.verdict, "the provider has the charge")
		must(t, err)
	}
	return func(ctx context.Context) error {
		_, err := idem.Do(ctx, g, key, 0, charge)
		if err == nil {
			return nil
		}
		if in.mark != nil {
			err = in.mark(err)
		}
		return fmt.Errorf("charge: %w", err)
	}
}

// InnerOutcomes crosses the outcomes of an inner call with the ways to guard a handler. A consumer must acknowledge a message
// only if its work continued past that call, and otherwise end with a dead letter.
func InnerOutcomes(t *testing.T, outers map[string]Outer) {
	for name, outer := range outers {
		for _, in := range inners() {
			id := name + "." + in.name
			t.Run(id, func(t *testing.T) {
				charge := in.prepare(t)
				deliveries, dead := deliver(t, func(ctx context.Context) error { return outer(ctx, id, charge) })
				var failed *idem.FailedError // matches nothing within it
				first := deliveries[0]
				if errors.As(first, &failed) && failed.Cause != nil {
					first = failed.Cause
				}
				if !errors.Is(first, in.want) {
					t.Errorf("the handler returned %v, want %v", first, in.want)
				}
				wantDeliveries := allowedDeliveries
				if in.want == nil || in.final {
					wantDeliveries = 1
				}
				if dead != (in.want != nil) || len(deliveries) != wantDeliveries {
					t.Errorf("dead letter: %t, after %v", dead, deliveries)
				}
			})
		}
	}
}

const allowedDeliveries = 3

// deliver passes one message to a consumer until that is done with it. It returns the handler's errors.
func deliver(t *testing.T, handle Work) (deliveries []error, dead bool) {
	c, err := inbox.NewConsumer(t.Context(), soon, outbox.WithMaxAttempts(allowedDeliveries))
	must(t, err)
	c.Handle(inbox.Message{
		InPlace: true,
		Handle: func(ctx context.Context) error {
			err := handle(ctx)
			deliveries = append(deliveries, err)
			return err
		},
		DeadLetter: func(context.Context, error) error {
			dead = true
			return nil
		},
	})
	must(t, c.Close())
	return deliveries, dead
}

// testUnfinished sends the unfinished rows of InnerOutcomes through a broker. Each must arrive among the dead letters.
func testUnfinished(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, _ := a.connect(t, address)
	outer, charges := Outers(t)["Do"], make(map[string]Work)
	for _, in := range inners() {
		if in.want != nil {
			charges[in.name] = in.prepare(t)
			publish(t, broker, in.name)
		}
	}
	stop := consume(t, broker, func(ctx context.Context, id string) error { return outer(ctx, id, charges[id]) }, outbox.WithMaxAttempts(2))
	defer stop()
	for n := range len(charges) {
		_, _, err := broker.DeadLetter(t.Context(), n+1)
		must(t, err)
	}
}
