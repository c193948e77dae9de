package batch_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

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
		summary, err := batch.Run(ctx, guard, "upload", photos, Photo.ID, upload, batch.Workers(8))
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
	if _, err := batch.Run(ctx, guard, "upload", photos, Photo.ID, upload, progress); err != nil {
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
		summary, err := batch.Run(ctx, guard, "upload", photos, Photo.ID, upload, batch.Limit(2))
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
		_, err := batch.Run(ctx, guard, "upload", photos[:1], Photo.ID, reject, batch.GiveUpAfter(2))
		fmt.Println("permanent:", errors.Is(err, idem.ErrFailed))
	}
	// Output:
	// trying a.jpg
	// permanent: false
	// trying a.jpg
	// permanent: true
	// permanent: true
}

func ExampleList() {
	pages := func(yield func(Photo, error) bool) {
		if yield(photos[0], nil) {
			yield(Photo{}, errors.New("page 2 is unavailable"))
		}
	}
	summary, err := batch.Run(context.Background(), newGuard(), "upload", pages, Photo.ID, upload)
	fmt.Println(summary)
	fmt.Println(err)
	// Output:
	// 1 item: 1 completed
	// batch "upload": list the items: page 2 is unavailable
}

func ExampleRunGroups() {
	ctx, guard := context.Background(), newGuard()
	uploadAll := func(_ context.Context, group []Photo) (results []batch.Result[string], _ error) {
		fmt.Println("sending", group)
		for _, p := range group {
			results = append(results, batch.Result[string]{Value: "https://example.com/" + p.Name})
		}
		return results, nil
	}
	for _, list := range [][]Photo{photos[1:2], photos} {
		fmt.Println(batch.RunGroups(ctx, guard, "upload", list, Photo.ID, 100, uploadAll))
	}
	// Output:
	// sending [{b.jpg}]
	// 1 item: 1 completed <nil>
	// sending [{a.jpg} {c.jpg}]
	// 3 items: 2 completed, 1 skipped <nil>
}

func ExampleGroupKeys() {
	uploadAll := func(ctx context.Context, group []Photo) ([]batch.Result[string], error) {
		for _, key := range batch.GroupKeys(ctx) {
			idempotencyKey := key.ChildKey("storage") // send it with the item
			fmt.Println(key, idempotencyKey != "")
		}
		return make([]batch.Result[string], len(group)), nil
	}
	if _, err := batch.RunGroups(context.Background(), newGuard(), "upload", photos[:2], Photo.ID, 100, uploadAll); err != nil {
		log.Fatal(err)
	}
	// Output:
	// upload/a.jpg true
	// upload/b.jpg true
}

func ExamplePause() {
	throttled := true
	send := func(ctx context.Context, p Photo) (string, error) {
		if throttled {
			throttled = false
			return "", batch.Pause(errors.New("429 Too Many Requests"), 10*time.Millisecond)
		}
		return upload(ctx, p)
	}
	fmt.Println(batch.Run(context.Background(), newGuard(), "upload", photos, Photo.ID, send))
	// Output:
	// 3 items: 3 completed <nil>
}
