package idem_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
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

// Two inputs are compared part by part, without keeping their content.
func ExampleNewFingerprint() {
	secret := []byte("sixteen or more random bytes")
	of := func(text string) idem.Fingerprint {
		fp, err := idem.NewFingerprint(secret, json.RawMessage(text))
		if err != nil {
			fmt.Println(err)
		}
		return fp
	}
	first := of(`{"amount": 100, "currency": "EUR"}`)
	fmt.Println(first.Names())
	fmt.Println(first.Equal(of(`{"currency":"\u0045UR","amount":1e2}`)))
	fmt.Println(first.Diff(of(`{"amount": 101, "currency": "EUR"}`)))

	// Output:
	// [amount currency]
	// true
	// [amount]
}

func ExampleParseKey() {
	key, err := idem.ParseKey("charge:tenant-7/order/42")
	fmt.Println(key.Scope, key.ID, err)

	_, err = idem.ParseKey("order-42")
	var bad *idem.KeyError
	fmt.Println(errors.As(err, &bad), bad.Reason)

	// Output:
	// charge:tenant-7 order/42 <nil>
	// true no-scope
}

// A tool reads a stored result by the key's text form.
func ExampleDecodeValue() {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	defer store.Close()
	guard, err := idem.New(store)
	if err != nil {
		fmt.Println(err)
		return
	}
	type receipt struct{ Number string }
	ctx := context.Background()
	_, err = idem.Do(ctx, guard, idem.Key{Scope: "charge", ID: "o-1"}, nil, func(context.Context, *idem.Attempt) (receipt, error) {
		return receipt{"R-7"}, nil
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	key, err := idem.ParseKey("charge/o-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	rec, err := store.Get(ctx, key)
	if err != nil {
		fmt.Println(err)
		return
	}
	got, err := idem.DecodeValue[receipt](rec)
	fmt.Println(got.Number, err)

	// Output:
	// R-7 <nil>
}

// A wrapped function reaches its attempt through the context.
func ExampleAttemptFrom() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()
	charge := idem.Func(guard, "charge", func(id string) string { return id }, func(ctx context.Context, _ string) (int, error) {
		a, ok := idem.AttemptFrom(ctx)
		if !ok {
			return 0, nil
		}
		fmt.Println(a.Key(), "attempt", a.Number())
		return a.Number(), nil
	})
	fmt.Println(charge(context.Background(), "o-1"))

	// Output:
	// charge/o-1 attempt 1
	// 1 <nil>
}

// Every attempt sends the same idempotency key to the other system.
func ExampleAttempt_ChildKey() {
	policy := idem.API
	policy.OnInterrupted = idem.Rerun()
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithPolicy(policy))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	for range 2 {
		key := idem.Key{Scope: "charge", ID: "order-1"}
		_, _ = idem.Do(context.Background(), guard, key, nil, func(_ context.Context, a *idem.Attempt) (string, error) {
			fmt.Println(a.Number(), a.ChildKey("provider"))
			return "", idem.Unknown(errors.New("no answer"))
		})
	}

	// Output:
	// 1 6bab415c6b83ec1af0c1241e709d2c07
	// 2 6bab415c6b83ec1af0c1241e709d2c07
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

// What needs a person's eye is logged as a warning, with the id hashed.
func ExampleWithLogger() {
	handler := slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		},
	})
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLogger(handler))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()
	for _, cents := range []int{100, 200} {
		input := map[string]int{"cents": cents}
		_, _ = idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, input,
			func(context.Context, *idem.Attempt) (string, error) { return "receipt-1", nil })
	}

	// Output:
	// level=WARN msg=idem event=mismatch scope=charge id_hash=5cbdcb742069 version=2 attempt=1 parts=[cents]
}

// An observer feeds metrics; the guard's own counters need none.
func ExampleWithObserver() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}),
		idem.WithObserver(func(e idem.Event) { fmt.Println(e.Kind, e.Key, e.Parts) }))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	for _, cents := range []int{100, 100, 200} {
		input := map[string]int{"cents": cents}
		_, _ = idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, input,
			func(context.Context, *idem.Attempt) (string, error) { return "receipt-1", nil })
	}
	fmt.Println(guard.Counters().HitRate())

	// Output:
	// executed charge/o-1 []
	// replayed charge/o-1 []
	// mismatch charge/o-1 [cents]
	// 0.5
}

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

// A file is uploaded again only after it was edited. examples/uploader is the whole program.
func ExampleWithRerunOnChange() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	type file struct{ Name, Text string }
	upload := idem.Func(guard, "upload", func(f file) string { return f.Name },
		func(_ context.Context, f file) (int, error) { return fmt.Println("uploading", f.Text) },
		idem.WithRerunOnChange())
	for _, text := range []string{"draft", "draft", "final", "final"} {
		if _, err := upload(context.Background(), file{"notes.txt", text}); err != nil {
			fmt.Println(err)
		}
	}

	// Output:
	// uploading draft
	// uploading final
}

// A tool that is started several times a year sends its greetings only once.
func ExampleWithOncePer() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	greet := idem.Func(guard, "greet", func(name string) string { return name },
		func(_ context.Context, name string) (int, error) { return fmt.Println("Happy new year,", name) },
		idem.WithOncePer("year", time.UTC))
	for range 3 {
		if _, err := greet(context.Background(), "everyone"); err != nil {
			fmt.Println(err)
		}
	}

	// Output:
	// Happy new year, everyone
}

// A forced run replaces the result that duplicates get.
func ExampleWithForce() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	edition := 0
	report := func(opts ...idem.CallOption) {
		res, err := idem.Do(context.Background(), guard, idem.Key{Scope: "report", ID: "may"}, nil,
			func(context.Context, *idem.Attempt) (int, error) { edition++; return edition, nil }, opts...)
		fmt.Println(res.Value, res.Replayed, err)
	}
	report()
	report(idem.WithForce())
	report()

	// Output:
	// 1 false <nil>
	// 2 false <nil>
	// 2 true <nil>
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
		fmt.Println("waiting:", errors.Is(err, idem.ErrInProgress), failures.Count, failures.LastError)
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

// A forgotten key is new.
func ExampleGuard_Forget() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	ctx, key := context.Background(), idem.Key{Scope: "upload", ID: "notes.txt"}
	for range 2 {
		res, err := idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "uploaded", nil })
		fmt.Println(res.Value, res.Replayed, err)
		if err := guard.Forget(ctx, key); err != nil {
			fmt.Println(err)
		}
	}

	// Output:
	// uploaded false <nil>
	// uploaded false <nil>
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

// A job remembers an entry for as long as its feed lists it.
func ExampleWithSlidingRetention() {
	const day = 24 * time.Hour
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithRetention(28*day), idem.WithSlidingRetention())
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = guard.Close() }()

	post := func(opts ...idem.CallOption) {
		res, err := idem.Do(context.Background(), guard, idem.Key{Scope: "feed", ID: "entry-1"}, nil,
			func(context.Context, *idem.Attempt) (struct{}, error) { return struct{}{}, nil }, opts...)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Printf("replayed: %t, days left: %d\n", res.Replayed, time.Until(res.Record.ExpiresAt).Round(day)/day)
	}
	post(idem.WithRetention(4 * day)) // stands in for an entry that was posted 30 days ago
	post()                            // renews it to the retention plus a quarter
	// Output:
	// replayed: false, days left: 5
	// replayed: true, days left: 35
}

// A dry run asks what Do would do with the same key, input and options.
func ExampleGuard_Predict() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = guard.Close() }()

	ctx, key := context.Background(), idem.Key{Scope: "upload", ID: "notes.txt"}
	predict := func(content string, opts ...idem.CallOption) {
		action, _, err := guard.Predict(ctx, key, content, opts...)
		switch {
		case errors.Is(err, idem.ErrMismatch):
			fmt.Println(action, "as a mismatch")
		case err != nil:
			fmt.Println(err)
		default:
			fmt.Println(action)
		}
	}
	predict("draft")
	_, err = idem.Do(ctx, guard, key, "draft", func(context.Context, *idem.Attempt) (struct{}, error) { return struct{}{}, nil })
	if err != nil {
		fmt.Println(err)
	}
	predict("draft")
	predict("final")
	predict("final", idem.WithRerunOnChange())
	// Output:
	// run
	// replay
	// reject as a mismatch
	// rerun
}

// A text that is a valid id stays as it is. Any other gets a readable prefix and its hash.
func ExampleIDFor() {
	fmt.Println(idem.IDFor("https://example.com/posts/1"))
	fmt.Printf("%.25s...\n", idem.IDFor("two\nlines"))

	long := "https://example.com/?q=" + strings.Repeat("x", 1000)
	fmt.Println(idem.Key{Scope: "feed", ID: idem.IDFor(long)}.Validate())
	// Output:
	// https://example.com/posts/1
	// two?lines#sha256:edc8c128...
	// <nil>
}
