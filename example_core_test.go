package idem_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
)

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
