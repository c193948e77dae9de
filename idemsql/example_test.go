package idemsql_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

// These examples need a driver. The module in examples/sql runs complete ones.
var (
	ctx   context.Context
	guard *idem.Guard
	db    *sql.DB
)

func ExampleDoTx() {
	if err := idemsql.CreateTable(ctx, db); err != nil { // once, at startup
		log.Fatal(err)
	}
	type Order struct{ ID, Item string }
	order := Order{ID: "o-1", Item: "book"}

	res, err := idemsql.DoTx(ctx, guard, db, idem.Key{Scope: "order", ID: order.ID}, order,
		func(ctx context.Context, tx *sql.Tx) (number int64, err error) {
			err = tx.QueryRowContext(ctx, "INSERT INTO orders (item) VALUES (?) RETURNING number", order.Item).Scan(&number)
			return number, err
		})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.Value, res.Replayed)
}

func ExampleForget() {
	// The next DoTx with this key runs its function again.
	if err := idemsql.Forget(ctx, guard, db, idem.Key{Scope: "order", ID: "o-1"}); err != nil {
		log.Fatal(err)
	}
}
