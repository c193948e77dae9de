package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/idembolt/idem"
)

// A tool's status command reports what idemctl ls and idemctl stats --scope show.
func ExampleGuard_Status() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithKeepFailure())
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = guard.Close() }()

	ctx, key := context.Background(), idem.Key{Scope: "upload", ID: "02393b8b"}
	_, err = idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
		return "", errors.New("too many requests")
	}, idem.WithLabel("beach.jpg"))
	fmt.Println(err)

	if status, rec, err := guard.Status(ctx, key); err == nil {
		fmt.Println(rec.Label, "is", status)
	}
	if counts, err := guard.Counts(ctx, "upload"); err == nil {
		fmt.Printf("%d done, %d failed, %d interrupted\n", counts.Done, counts.Failed, counts.Interrupted)
	}
	// Output:
	// too many requests
	// beach.jpg is retryable
	// 0 done, 1 failed, 0 interrupted
}
