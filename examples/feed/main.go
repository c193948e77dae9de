// Feed posts each entry of a feed once, and keeps the list of seen entries in feed.db.
//
// Run its mode seed first, to record the existing entries without posting them. The program also
// shows a dry run, and how to list and forget entries.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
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
	guard, err := idem.OpenShared("feed.db")
	if err != nil {
		return err
	}
	switch entries := slices.Values(urls); mode {
	case "post":
		_, err = batch.Run(ctx, guard, "feed", entries, idem.IDFor, post)
	case "seed":
		_, err = batch.Run(ctx, guard, "feed", entries, idem.IDFor, func(context.Context, string) (int, error) { return 0, nil })
	case "dry-run":
		_, err = batch.Run(ctx, guard, "feed", entries, idem.IDFor, post, batch.DryRun(), batch.OnItem(show))
	case "forget":
		for url := range entries {
			err = errors.Join(err, guard.Forget(ctx, idem.Key{Scope: "feed", ID: idem.IDFor(url)}))
		}
	case "list":
		err = list(ctx, guard)
	default:
		err = fmt.Errorf("%s is not a mode", mode)
	}
	return errors.Join(err, guard.Close())
}

func post(ctx context.Context, url string) (int, error) {
	return idemhttp.Send(ctx, func(ctx context.Context) (int, error) {
		return fmt.Println("posted", url) // post here, with ctx
	})
}

func show(entry batch.Item[string, int]) error {
	_, err := fmt.Println(entry.Status, entry.Input)
	return err
}

func list(ctx context.Context, guard *idem.Guard) error {
	for rec, err := range guard.Store().Scan(ctx, idem.Query{Prefix: "feed/"}) {
		if err != nil {
			return err
		}
		fmt.Println(idem.StatusOf(ctx, guard.Store(), rec), rec.Key.ID)
	}
	return nil
}
