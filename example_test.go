package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// A retry with the same key gets the result of the first call.
func ExampleDo() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	type order struct {
		ID    string
		Cents int
	}
	charge := func(o order) {
		key := idem.Key{Scope: "charge", ID: o.ID}
		res, err := idem.Do(context.Background(), guard, key, o, func(context.Context, *idem.Attempt) (string, error) {
			fmt.Println("charging", o.Cents)
			return "receipt-1", nil
		})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(res.Value, "replayed:", res.Replayed)
	}
	charge(order{"o-1", 1999})
	charge(order{"o-1", 1999})
	charge(order{"o-1", 2999})

	// Output:
	// charging 1999
	// receipt-1 replayed: false
	// receipt-1 replayed: true
	// "charge/o-1" was used with different input: ["Cents"]
}

// One line makes a function idempotent.
func ExampleFunc() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	type invoice struct {
		Number string
		Cents  int
	}
	send := func(_ context.Context, in invoice) (string, error) {
		fmt.Println("sending", in.Number)
		return "sent to the customer", nil
	}
	sendOnce := idem.Func(guard, "invoice", func(in invoice) string { return in.Number }, send)

	for range 3 {
		fmt.Println(sendOnce(context.Background(), invoice{"2026-0042", 1999}))
	}

	// Output:
	// sending 2026-0042
	// sent to the customer <nil>
	// sent to the customer <nil>
	// sent to the customer <nil>
}

// Records are on disk: a repeat is answered after a restart too.
func ExampleOpen() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)

	for range 2 { // the second turn is the restarted service
		guard, err := idem.Open(filepath.Join(dir, "payments.db"), idem.WithPolicy(idem.Payments))
		if err != nil {
			fmt.Println(err)
			return
		}
		key := idem.Key{Scope: "charge", ID: "o-1"}
		res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			return "receipt-1", nil
		})
		fmt.Println(res.Value, res.Replayed, err)
		if err := guard.Close(); err != nil {
			fmt.Println(err)
		}
	}

	// Output:
	// receipt-1 false <nil>
	// receipt-1 true <nil>
}

// A guard on a store of the caller's choice, with defaults for all its calls. New starts no janitor, so a long-running program
// should use Start, which frees expired records.
func ExampleNew() {
	store := idem.NewMemoryStore(idem.MemoryConfig{MaxRecords: 100_000})
	defer store.Close()
	guard, err := idem.New(store, idem.WithPolicy(idem.Orders), idem.WithKind("order"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close() // the store stays open: it is the caller's

	key := idem.Key{Scope: "order", ID: "cart-7"}
	res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (int, error) {
		return 1001, nil
	})
	fmt.Println(res.Value, err)
	fmt.Println(res.Record.Kind, res.Record.ExpiresAt.Sub(res.Record.UpdatedAt))

	// Output:
	// 1001 <nil>
	// order 24h0m0s
}

// A program that was written for Open works on any other store, such as one of idempg or idemredis, when this line changes.
func ExampleStart() {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	guard, err := idem.Start(store, idem.WithPolicy(idem.Payments)) // was: idem.Open("payments.db", idem.WithPolicy(idem.Payments))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close() // and of the store

	key := idem.Key{Scope: "charge", ID: "order-17"}
	res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
		return "charged", nil
	})
	fmt.Println(res.Value, err)

	// Output:
	// charged <nil>
}

// Calls that come while the first one runs wait for its result.
func ExampleWithWait() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithWait(idem.UntilDeadline))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	var callers, came sync.WaitGroup
	came.Add(3)
	for range 3 {
		callers.Go(func() {
			came.Done()
			key := idem.Key{Scope: "report", ID: "2026-11"}
			res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
				came.Wait()
				return "42 pages", nil
			})
			fmt.Println(res.Value, err)
		})
	}
	callers.Wait()
	fmt.Println("runs:", guard.Counters().Executed)

	// Output:
	// 42 pages <nil>
	// 42 pages <nil>
	// 42 pages <nil>
	// runs: 1
}

// A policy is a preset with what differs; a rule it breaks is named.
func ExamplePolicy() {
	policy := idem.Orders
	policy.Retention = 7 * 24 * time.Hour
	policy.OnInterrupted = idem.Rerun()
	fmt.Println(policy.Validate())

	policy.RetryWindow = 30 * 24 * time.Hour
	fmt.Println(policy.Validate())

	// Output:
	// <nil>
	// invalid policy: Retention must be longer than RetryWindow (720h0m0s), it is 168h0m0s: a late retry would run again
}

// A report that fails in the middle goes on after the last step that finished.
func ExampleStep() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	mailServer := errors.New("mail server is down")
	report := func(ctx context.Context, a *idem.Attempt) (string, error) {
		file, err := idem.Step(ctx, a, "export", func(context.Context) (string, error) {
			fmt.Println("exporting")
			return "report.pdf", nil
		})
		if err != nil {
			return "", err
		}
		return idem.Step(ctx, a, "mail", func(context.Context) (string, error) {
			return "mailed " + file, mailServer
		})
	}
	for range 2 {
		res, err := idem.Do(context.Background(), guard, idem.Key{Scope: "report", ID: "2026-11"}, nil, report)
		fmt.Printf("%q %v\n", res.Value, err)
		mailServer = nil
	}

	// Output:
	// exporting
	// "mailed report.pdf" mail server is down
	// "mailed report.pdf" <nil>
}

// To simulate a crash, shut the guard down from inside the function, with a context that has ended. The file is left
// with a claim and no result, as after a kill.
func Example_testingACrash() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // temporary files
	ended, cancel := context.WithCancel(context.Background())
	cancel()

	for range 2 { // the process, and its restart
		guard, err := idem.Open(filepath.Join(dir, "payments.db"))
		if err != nil {
			log.Fatal(err)
		}
		_, err = idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil,
			func(context.Context, *idem.Attempt) (string, error) {
				fmt.Println("charging")
				_ = guard.Shutdown(ended) // the crash
				return "receipt", nil
			})
		fmt.Println("not recorded:", errors.Is(err, idem.ErrNotRecorded), "interrupted:", errors.Is(err, idem.ErrInterrupted))
		_ = guard.Close()
	}

	// Output:
	// charging
	// not recorded: true interrupted: false
	// not recorded: false interrupted: true
}

// To test a duplicate in flight, block the first call inside its function. No sleep is needed.
func Example_testingADuplicateInFlight() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	started, proceed := make(chan struct{}), make(chan struct{})
	charge := func(opts ...idem.CallOption) (idem.Result[string], error) {
		return idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil,
			func(context.Context, *idem.Attempt) (string, error) {
				close(started) // a second run would panic
				<-proceed
				return "receipt", nil
			}, opts...)
	}
	go charge() //nolint:errcheck // the last call gets its result
	<-started
	_, err = charge()
	fmt.Println("in progress:", errors.Is(err, idem.ErrInProgress))

	close(proceed)
	res, err := charge(idem.WithWait(time.Minute))
	fmt.Println(res.Value, res.Replayed, err)

	// Output:
	// in progress: true
	// receipt true <nil>
}

// This example sets the TTL, the cache's size and the janitor's interval. It then reads a record
// and deletes it.
func Example() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()

	g, err := idem.Open(filepath.Join(dir, "mail.db"),
		idem.WithRetention(time.Hour),                                   // the TTL
		idem.WithBolt(idem.BoltConfig{CacheBytes: 8 << 20}),             // the LRU cache
		idem.WithJanitor(idem.JanitorConfig{Interval: 5 * time.Minute}), // the janitor
	)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = g.Close() }()
	ctx, key := context.Background(), idem.Key{Scope: "welcome", ID: "ada"}
	_, err = idem.Do(ctx, g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "sent", nil })
	if err != nil {
		log.Fatal(err)
	}
	rec, err := g.Store().Get(ctx, key) // reads the record, or returns ErrNotFound
	fmt.Println(rec.State, string(rec.Value), rec.ExpiresAt.Sub(rec.UpdatedAt), err)
	fmt.Println(g.Forget(ctx, key)) // deletes it, so that the key runs again
	// Output:
	// completed "sent" 1h0m0s <nil>
	// <nil>
}
