package batch_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// A tool's own status and repair commands need only the store.
func ExampleItems() {
	ctx, guard := context.Background(), newGuard()
	server := map[string]string{} // the URLs of the photos that have arrived
	flaky := func(_ context.Context, p Photo) (string, error) {
		if p.Name == "c.jpg" {
			return "", errors.New("too large")
		}
		if server[p.Name] = "https://example.com/" + p.Name; p.Name == "b.jpg" {
			return "", idem.Unknown(errors.New("no answer"))
		}
		return server[p.Name], nil
	}

	status := func() error {
		for it, err := range batch.Items[string](ctx, guard, "upload") {
			if err != nil {
				return err
			}
			if url, err := it.Result(); err != nil {
				fmt.Println(it.Key.ID, it.Status+":", err)
			} else {
				fmt.Println(it.Key.ID, "is at", url)
			}
		}
		return nil
	}

	repair := func() error {
		for it, err := range batch.Items[string](ctx, guard, "upload", batch.Only(batch.Interrupted)) {
			if err != nil {
				return err
			}
			verdict := idem.NotDone() // the next run uploads it
			if url, arrived := server[it.Key.ID]; arrived {
				verdict = idem.Done(url)
			}
			if _, err := guard.Settle(ctx, it.Key, verdict, "asked the server"); err != nil {
				return err
			}
			fmt.Println("repaired", it.Key.ID)
		}
		return nil
	}

	summary, _ := batch.Run(ctx, guard, "upload", photos, Photo.ID, flaky)
	fmt.Println(summary)
	if err := errors.Join(repair(), status()); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 3 items: 1 completed, 1 failed, 1 interrupted
	// repaired b.jpg
	// a.jpg is at https://example.com/a.jpg
	// b.jpg is at https://example.com/b.jpg
	// c.jpg failed: too large
}
