package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/idembolt/idem"
)

// A failure that a retry cannot change is stored and replayed; any other error
// leaves the key free for the next try.
func ExamplePermanent() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	tries := []error{errors.New("connection refused"), idem.Permanent(errors.New("card declined"))}
	for range 3 {
		key := idem.Key{Scope: "charge", ID: "o-1"}
		_, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			next := tries[0]
			tries = tries[1:]
			return "", next
		})
		fmt.Println(err, "| stored:", errors.Is(err, idem.ErrFailed))
	}

	// Output:
	// connection refused | stored: false
	// "charge/o-1" failed: card declined | stored: true
	// "charge/o-1" failed: card declined | stored: true
}

// When the answer of the outside world is lost, nobody knows whether the work
// was done. The key stays closed until somebody finds out.
func ExampleUnknown() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	for range 2 {
		key := idem.Key{Scope: "charge", ID: "o-1"}
		_, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			fmt.Println("charging")
			return "", idem.Unknown(errors.New("connection reset after the request was sent"))
		})
		fmt.Println(errors.Is(err, idem.ErrInterrupted))
	}

	// Output:
	// charging
	// true
	// true
}

// For a function that cannot tell what its errors mean, no error is harmless.
func ExampleWithClassifier() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()
	cautious := idem.WithClassifier(func(err error) idem.Outcome {
		if o := idem.Classify(err); o != idem.OutcomeNothing {
			return o
		}
		return idem.OutcomeUnknown
	})
	_, err = idem.Do(context.Background(), guard, idem.Key{Scope: "legacy", ID: "1"}, nil,
		func(context.Context, *idem.Attempt) (string, error) { return "", errors.New("something went wrong") }, cautious)
	fmt.Println(errors.Is(err, idem.ErrInterrupted))

	// Output:
	// true
}

// A caller that asks for ErrDeclined gets the same answer from the call that ran the
// function and from every repeat, also in another process.
func ExampleWithError() {
	ErrDeclined := errors.New("declined")
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithError("declined", ErrDeclined))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	for range 2 {
		_, err := idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil, func(context.Context, *idem.Attempt) (string, error) {
			fmt.Println("asking the bank")
			return "", idem.Permanent(fmt.Errorf("card of o-1: %w", ErrDeclined))
		})
		fmt.Println(errors.Is(err, ErrDeclined), err)
	}

	// Output:
	// asking the bank
	// true "charge/o-1" failed: card of o-1: declined
	// true "charge/o-1" failed: card of o-1: declined
}

// After an interruption the next call asks the provider what became of it.
func ExampleReconcile() {
	charges := make(map[string]string) // at the provider, by idempotency key
	policy := idem.Payments
	policy.OnInterrupted = idem.Reconcile(func(_ context.Context, rec idem.Record) (idem.Verdict, error) {
		if receipt, found := charges[rec.Key.ChildKey("provider")]; found {
			return idem.Done(receipt), nil
		}
		return idem.NotDone(), nil
	})
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithPolicy(policy))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	charge := func() (idem.Result[string], error) {
		key := idem.Key{Scope: "charge", ID: "o-1"}
		return idem.Do(context.Background(), guard, key, nil, func(_ context.Context, a *idem.Attempt) (string, error) {
			charges[a.ChildKey("provider")] = "receipt-1" // the request arrives, its answer does not
			return "", idem.Unknown(errors.New("timeout"))
		})
	}
	_, err = charge()
	fmt.Println(err)
	res, err := charge()
	fmt.Println(res.Value, res.Replayed, err)

	// Output:
	// attempt 1 of "charge/o-1" was interrupted, its outcome is unknown: timeout
	// receipt-1 true <nil>
}

// The provider did not answer. Somebody looks the charge up and settles the key while the
// service runs.
func ExampleGuard_Settle() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	key := idem.Key{Scope: "charge", ID: "o-1"}
	charge := func(context.Context, *idem.Attempt) (string, error) { return "", idem.Unknown(errors.New("no answer")) }
	for range 2 {
		_, err = idem.Do(context.Background(), guard, key, nil, charge)
		fmt.Println(errors.Is(err, idem.ErrInterrupted))
	}
	_, err = guard.Settle(context.Background(), key, idem.Done("ch_7"), "ch_7 is in the provider's list")
	fmt.Println(err)
	res, err := idem.Do(context.Background(), guard, key, nil, charge)
	fmt.Println(res.Value, err)

	// Output:
	// true
	// true
	// <nil>
	// ch_7 <nil>
}

// Record.Error shows the last failure until the next run.
func ExampleWithKeepFailure() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithKeepFailure())
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	ctx, key := context.Background(), idem.Key{Scope: "upload", ID: "notes.txt"}
	for _, failure := range []error{errors.New("quota exceeded"), nil} {
		_, _ = idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, failure })
		rec, err := guard.Store().Get(ctx, key)
		fmt.Printf("%q %v\n", rec.Error, err)
	}

	// Output:
	// "quota exceeded" <nil>
	// "" <nil>
}

// A failing key waits before its next attempt, and its record tells why.
func ExampleWithBackoff() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithBackoff(time.Hour))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	ctx, key := context.Background(), idem.Key{Scope: "upload", ID: "notes.txt"}
	for range 2 {
		res, err := idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (int, error) {
			return 0, errors.New("quota exceeded")
		})
		failures := res.Record.Failures
		fmt.Println("waiting:", errors.Is(err, idem.ErrNotDue), failures.Count, failures.LastError)
	}

	// Output:
	// waiting: false 1 quota exceeded
	// waiting: true 1 quota exceeded
}

// Work that is safe to run twice needs no operator after a timeout or a crash.
func ExampleWithRecovery() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithRecovery(idem.Rerun()))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	for _, failure := range []error{context.DeadlineExceeded, nil} {
		res, err := idem.Do(context.Background(), guard, idem.Key{Scope: "upload", ID: "notes.txt"}, nil,
			func(context.Context, *idem.Attempt) (int, error) { return 0, failure })
		fmt.Println("attempt", res.Record.Attempt, res.Record.State, errors.Is(err, idem.ErrInterrupted))
	}

	// Output:
	// attempt 1 interrupted true
	// attempt 2 completed false
}
