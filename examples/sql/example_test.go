package main

import (
	"context"
	"database/sql"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/sql/orders"
	"github.com/idembolt/idem/idemsql"
)

func Example_orderService() {
	dir := must(os.MkdirTemp("", "shop"))
	defer func() { _ = os.RemoveAll(dir) }()
	db := must(openShop(context.Background(), filepath.Join(dir, "shop.db")))
	defer func() { _ = db.Close() }()

	post := func(idemFile, key, body string) {
		g := must(idem.Open(filepath.Join(dir, idemFile)))
		defer func() { _ = g.Close() }()
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/orders", strings.NewReader(body))
		r.Header.Set("X-Tenant", "acme")
		r.Header.Set("Idempotency-Key", key)
		must(orders.Handler(g, db, scopeOf)).ServeHTTP(w, r)
		fmt.Print(w.Code, " ", w.Body)
	}
	post("idem.db", "a", `{"item": "book"}`)
	post("idem.db", "a", `{"item": "book"}`)
	post("new.db", "a", `{"item": "lamp"}`) // the marker decides even if idem's file is lost
	post("new.db", "a", `{"item": "book"}`)
	post("new.db", "b", `{"item": "lamp"}`)
	// Output:
	// 200 {"number":1}
	// 200 {"number":1}
	// 422 the key was used for another order
	// 200 {"number":1}
	// 200 {"number":2}
}

// A consumer acknowledges a message after DoTx succeeds. The broker redelivers it if the consumer dies before that.
func Example_consumer() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "consumer"))
	defer func() { _ = os.RemoveAll(dir) }()
	db := must(openShop(ctx, filepath.Join(dir, "shop.db")))
	defer func() { _ = db.Close() }()
	g := must(idem.Open(filepath.Join(dir, "idem.db"), idem.WithRetention(7*24*time.Hour))) // longer than any redelivery
	defer func() { _ = g.Close() }()

	type message struct {
		ID, Item string
		Delivery int
	}
	for _, m := range []message{{"m-1", "book", 1}, {"m-2", "lamp", 1}, {"m-1", "book", 2}} {
		res, err := idemsql.DoTx(ctx, g, db, idem.Key{Scope: "orders", ID: m.ID}, m,
			func(ctx context.Context, tx *sql.Tx) (struct{}, error) {
				_, err := tx.ExecContext(ctx, "INSERT INTO orders (item) VALUES (?)", m.Item)
				return struct{}{}, err
			}, idem.WithIgnoreFields("Delivery"))
		if err != nil {
			fmt.Println("nack", m.ID, err) // park it after idem.ErrFailed or idem.ErrMismatch, which a retry cannot change
			continue
		}
		fmt.Println("ack", m.ID, "duplicate:", res.Replayed)
	}
	// Output:
	// ack m-1 duplicate: false
	// ack m-2 duplicate: false
	// ack m-1 duplicate: true
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
