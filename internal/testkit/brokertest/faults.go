package brokertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

// Faults tests that no fault drops a good message or blocks the rest. It is for adapters that talk to their broker directly.
func Faults(t *testing.T, a Adapter) {
	for name, run := range map[string]func(*testing.T, Adapter){
		"clean stops": testCleanStops, "crash bystander": testBystanders, "recreated topic": testRecreated, "old marks": testOldMarks,
		"large dead letter": testLargeDeadLetter, "unreachable logged": testUnreachable,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, a)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testCleanStops: a message outlasts as many stops during an outage as it has attempts.
func testCleanStops(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, _ := a.connect(t, address)
	publish(t, broker, "good")
	for _, result := range []error{idem.ErrUnavailable, idem.ErrUnavailable, nil} {
		broker, _ := a.connect(t, address)
		waiting, delivered := context.WithTimeout(t.Context(), 2*time.Minute)
		stop := consume(t, broker, func(context.Context, string) error { delivered(); return result }, outbox.WithMaxAttempts(2))
		<-waiting.Done()
		stop()
		if errors.Is(waiting.Err(), context.DeadlineExceeded) {
			t.Fatal("the message no longer reaches the handler")
		}
	}
}

const bystanders = 3

// testBystanders: of the messages that are running when the process dies, only the cause becomes a dead letter.
func testBystanders(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, _ := a.connect(t, address)
	publish(t, broker, string(amongOthers))
	for i := range bystanders {
		e := event(fmt.Sprint("good-", i))
		e.AggregateID = e.ID
		must(t, broker.Publish(t.Context(), e))
	}
	dir := t.TempDir()
	for deaths := 1; process(t, dir, address, amongOthers); deaths++ {
		if deaths > deathsAllowed+1 {
			t.Fatal("the crashes do not end")
		}
	}
}

// dieAmongOthers dies of one message, or returns when that is a dead letter and each bystander has left a file in dir.
func dieAmongOthers(broker Broker, dir string) error {
	ctx, stop := context.WithTimeout(context.Background(), 2*time.Minute)
	defer stop()
	var consuming sync.WaitGroup
	var consumeErr error
	handled := make(chan struct{}, 100)
	consuming.Go(func() {
		consumeErr = broker.Consume(ctx, func(_ context.Context, id string) error {
			time.Sleep(100 * time.Millisecond) // the pauses make the handlers overlap; any order must pass
			if id == string(amongOthers) {
				die()
			}
			time.Sleep(200 * time.Millisecond)
			defer func() { handled <- struct{}{} }()
			return os.WriteFile(filepath.Join(dir, id), nil, 0o600)
		}, soon, outbox.WithMaxAttempts(deathsAllowed))
	})
	headers, _, err := broker.DeadLetter(ctx, 1)
	if id := headers[inbox.HeaderID]; err == nil && id != string(amongOthers) {
		err = fmt.Errorf("%q is a dead letter", id)
	}
	for err == nil {
		var files []os.DirEntry
		if files, err = os.ReadDir(dir); err != nil || len(files) == bystanders {
			break
		}
		select {
		case <-handled:
		case <-ctx.Done():
			err = fmt.Errorf("only %d bystanders were handled", len(files))
		}
	}
	stop()
	consuming.Wait()
	return errors.Join(err, consumeErr)
}

func noEffect(context.Context, *idem.Tx) error { return nil }

// expectOutcome consumes one message through the inbox.
func expectOutcome(t *testing.T, broker Broker, in *inbox.Inbox, want inbox.Outcome) {
	t.Helper()
	outcomes := make(chan inbox.Outcome, 10)
	stop := consume(t, broker, func(ctx context.Context, id string) error {
		outcome, err := in.Handle(ctx, id, noEffect)
		outcomes <- outcome
		return err
	})
	defer stop()
	if outcome := <-outcomes; outcome != want {
		t.Errorf("the outcome is %s, not %s", outcome, want)
	}
}

// testRecreated: a new message at an old position is not a duplicate.
func testRecreated(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	in := newService(t).inbox
	for _, payload := range []string{"first", "second"} {
		broker, _ := a.connect(t, address)
		must(t, broker.PublishBare(t.Context(), []byte(payload)))
		expectOutcome(t, broker, in, inbox.Handled)
		must(t, broker.Recreate(t.Context()))
	}
}

// testOldMarks: a message that is marked under its position alone is a duplicate.
func testOldMarks(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, _ := a.connect(t, address)
	must(t, broker.PublishBare(t.Context(), []byte("order")))
	in := newService(t).inbox
	_, err := in.Handle(t.Context(), a.FirstPosition, noEffect)
	must(t, err)
	expectOutcome(t, broker, in, inbox.Duplicate)
}

// testLargeDeadLetter: a bad message that is too large to copy leaves a letter without a payload, which never reaches a handler.
func testLargeDeadLetter(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, _ := a.connect(t, address)
	must(t, broker.PublishBare(t.Context(), make([]byte, a.Largest)))
	must(t, broker.PublishBare(t.Context(), []byte("good")))
	var deliveries atomic.Int32
	good := make(chan struct{}, 10)
	stop := consume(t, broker, func(_ context.Context, id string) error {
		if strings.HasPrefix(id, a.FirstPosition) {
			return fmt.Errorf("%w: not an order, delivery %d", idem.ErrInvalidInput, deliveries.Add(1))
		}
		good <- struct{}{}
		return nil
	})
	defer stop()
	<-good
	headers, putBack, err := broker.DeadLetter(t.Context(), 1)
	must(t, err)
	if headers[inbox.HeaderOmitted] != strconv.Itoa(a.Largest) || !strings.HasPrefix(headers[inbox.HeaderSource], a.FirstPosition) {
		t.Errorf("headers: %q", headers)
	}
	must(t, putBack())
	for n := 2; strings.Contains(headers[inbox.HeaderReason], "delivery 1"); n++ { // an adapter may split the payload over several letters
		headers, _, err = broker.DeadLetter(t.Context(), n)
		must(t, err)
	}
	if strings.Contains(headers[inbox.HeaderReason], "not an order") {
		t.Error("the handler received the letter without its payload")
	}
}

// signal is a log that reports that a line was written.
type signal func()

// Write implements io.Writer.
func (s signal) Write(line []byte) (int, error) {
	s()
	return len(line), nil
}

// testUnreachable: the consumer logs the loss of its broker, and publishing returns an error for the relay to log.
func testUnreachable(t *testing.T, a Adapter) {
	address, _ := a.start(t)
	broker, network := a.connect(t, address)
	publish(t, broker, "first")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	defer time.AfterFunc(2*time.Minute, cancel).Stop() // a deadline would replace a client's own timeout
	silent, logged := context.WithCancel(ctx)
	defer logged()
	handled := make(chan struct{}, 10)
	stop := consume(t, broker, func(context.Context, string) error { handled <- struct{}{}; return nil },
		outbox.WithLogger(slog.NewTextHandler(signal(logged), nil)))
	defer stop()
	<-handled
	network.cut()
	if err := broker.Publish(ctx, event("second")); err == nil || ctx.Err() != nil {
		t.Fatalf("publishing does not report the outage: %v", err)
	}
	if <-silent.Done(); ctx.Err() != nil {
		t.Error("the consumer logs nothing")
	}
}
