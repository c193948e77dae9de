// Feed posts each entry of a feed once, and keeps the list of seen entries in feed.db. See "A feed"
// in docs/library-reference.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: feed post|seed|dry-run|forget|list [URL...]")
	}
	if err := feed(context.Background(), os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func feed(ctx context.Context, mode string, urls []string) error {
	guard, err := idem.OpenShared("feed.db", idem.WithRetention(30*24*time.Hour))
	if err != nil {
		return err
	}
	var failures error
	if mode == "list" {
		failures = list(ctx, guard)
	}
	for _, url := range urls {
		failures = errors.Join(failures, entry(ctx, guard, mode, url))
	}
	return errors.Join(failures, guard.Close())
}

func entry(ctx context.Context, guard *idem.Guard, mode, url string) error {
	key := idem.Key{Scope: "feed", ID: idem.IDFor(url)}
	switch mode {
	case "post", "seed":
		_, err := idem.Do(ctx, guard, key, nil, func(ctx context.Context, _ *idem.Attempt) (_ struct{}, err error) {
			if mode == "post" {
				_, err = idemhttp.Send(ctx, func(ctx context.Context) (int, error) {
					return fmt.Println("posted", url) // post here, with ctx
				})
			}
			return struct{}{}, err
		}, idem.WithSlidingRetention())
		return err
	case "dry-run":
		action, _, err := guard.Predict(ctx, key, nil)
		fmt.Println(action, url)
		return err
	case "forget":
		return guard.Forget(ctx, key)
	}
	return fmt.Errorf("%s is not a mode that takes a URL", mode)
}

func list(ctx context.Context, guard *idem.Guard) error {
	for rec, err := range guard.Store().Scan(ctx, idem.Query{Prefix: "feed/"}) {
		if err != nil {
			return err
		}
		state := rec.State
		if state == idem.Processing && !idem.Running(guard.Store(), rec) {
			state = idem.Interrupted // a killed process cannot update its record
		}
		fmt.Println(state, rec.Key.ID)
	}
	return nil
}
