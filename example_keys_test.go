package idem_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/idembolt/idem"
)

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
