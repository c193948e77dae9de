package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/idembolt/idem"
)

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
