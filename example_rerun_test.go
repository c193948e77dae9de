package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"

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

// The last failure stays visible until the next run.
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
