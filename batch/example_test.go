package batch_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

type Photo struct{ Name string }

func (p Photo) ID() string { return p.Name }

var photos = []Photo{{"a.jpg"}, {"b.jpg"}, {"c.jpg"}}

func upload(_ context.Context, p Photo) (url string, err error) {
	return "https://example.com/" + p.Name, nil
}

// newGuard stands for idem.OpenShared, which a tool would call.
func newGuard() *idem.Guard {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	return guard
}

func ExampleRun() {
	ctx, guard := context.Background(), newGuard()
	for range 2 {
		summary, err := batch.Run(ctx, guard, "upload", slices.Values(photos), Photo.ID, upload, batch.Workers(8))
		fmt.Println(summary, err)
	}
	// Output:
	// 3 items: 3 completed <nil>
	// 3 items: 3 skipped <nil>
}

func ExampleOnItem() {
	ctx, guard := context.Background(), newGuard()
	progress := batch.OnItem(func(it batch.Item[Photo, string]) error {
		url, err := it.Result(ctx)
		fmt.Printf("%d/%d %s: %s %v\n", it.Counts.Items, len(photos), it.Status, url, err)
		return nil
	})
	if _, err := batch.Run(ctx, guard, "upload", slices.Values(photos), Photo.ID, upload, progress); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 1/3 completed: https://example.com/a.jpg <nil>
	// 2/3 completed: https://example.com/b.jpg <nil>
	// 3/3 completed: https://example.com/c.jpg <nil>
}

func ExampleLimit() {
	ctx, guard := context.Background(), newGuard()
	for range 2 {
		summary, err := batch.Run(ctx, guard, "upload", slices.Values(photos), Photo.ID, upload, batch.Limit(2))
		fmt.Printf("%v; %d remaining; %v\n", summary, summary.Remaining, err)
	}
	// Output:
	// 2 items: 2 completed; 1 remaining; <nil>
	// 3 items: 1 completed, 2 skipped; 0 remaining; <nil>
}

func ExampleGiveUpAfter() {
	ctx, guard := context.Background(), newGuard()
	reject := func(_ context.Context, p Photo) (string, error) {
		fmt.Println("trying", p.Name)
		return "", errors.New("too large")
	}
	for range 3 {
		_, err := batch.Run(ctx, guard, "upload", slices.Values(photos[:1]), Photo.ID, reject, batch.GiveUpAfter(2))
		fmt.Println("permanent:", errors.Is(err, idem.ErrFailed))
	}
	// Output:
	// trying a.jpg
	// permanent: false
	// trying a.jpg
	// permanent: true
	// permanent: true
}
