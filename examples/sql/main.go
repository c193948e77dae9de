// Command sql is an order service on SQLite. Whenever it is killed, a retried request gets its one order.
package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"net/http"

	_ "modernc.org/sqlite"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/sql/orders"
	"github.com/idembolt/idem/idemsql"
)

func main() {
	g, err := idem.Open("idem.db")
	if err != nil {
		log.Fatal(err)
	}
	db, err := openShop(context.Background(), "shop.db")
	if err != nil {
		log.Fatal(err)
	}
	handler, err := orders.Handler(g, db, scopeOf)
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("POST /orders", handler)
	log.Fatal(http.ListenAndServe("localhost:8080", nil))
}

// scopeOf keeps the keys of each tenant apart. A gateway that authenticates callers must set the header.
func scopeOf(r *http.Request) (string, error) {
	tenant := r.Header.Get("X-Tenant")
	if tenant == "" {
		return "", errors.New("the request has no tenant")
	}
	return "orders:" + tenant, nil
}

func openShop(ctx context.Context, path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(5000)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)")
	if err != nil {
		return nil, err
	}
	_, err = db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY, item TEXT)")
	return db, errors.Join(err, idemsql.CreateTable(ctx, db))
}
