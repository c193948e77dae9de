// Command rows changes a row and a state in idem.db, asks a debouncer, and prints the results.
//
//	rows plain|moving STATE
//	rows owners
//
// "moving" writes through a migration that has not switched. "owners" prints each record's owner.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/table"
)

func main() {
	ctx := context.Background()
	file := must(idem.OpenBoltStore(ctx, "idem.db", idem.BoltConfig{}))
	defer file.Close()
	switch os.Args[1] {
	case "plain":
		change(ctx, file, os.Args[2])
	case "moving":
		next := must(idem.OpenBoltStore(ctx, "next.db", idem.BoltConfig{Secret: file.Secret()}))
		defer next.Close()
		change(ctx, must(migrate.Move(ctx, file, next)), os.Args[2])
	case "owners":
		for rec, err := range file.Scan(ctx, idem.Query{Prefix: "shop-"}) {
			fmt.Printf("%s=%s\n", must(rec, err).Kind, rec.Owner)
		}
	}
}

func change(ctx context.Context, store idem.Store, state string) {
	sales := must(table.New[int](store, "shop-sales", table.WithUnique("count", strconv.Itoa)))
	row := must(sales.Insert(ctx, "book", 0))
	row = must(sales.Update(ctx, "book", row.Version, row.Value+1))
	row = must(sales.GetBy(ctx, strconv.Itoa(row.Value)))

	orders := must(fsm.New(store, "shop-orders", fsm.Definition{
		Initial: "0", Transitions: map[string][]string{"0": {"1"}, "1": {"2"}, "2": {"3"}, "3": {"4"}, "4": nil},
	}))
	must(orders.Start(ctx, "order"))
	fired := must(orders.Fire(ctx, "order", state, nil))

	mail := must(must(debounce.New(store, "shop-mail", time.Hour)).Allow(ctx, "ada"))
	fmt.Printf("sold %d, applied %t, allowed %t", row.Value, fired.Outcome == fsm.Applied, mail.Allowed)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
