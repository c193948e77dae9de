package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/idembolt/idem"
)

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
