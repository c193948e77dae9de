// Command sql is an order service on SQLite. Whenever it is killed, a retried request creates no second order.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"

	_ "modernc.org/sqlite"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

type order struct {
	Item string `json:"item"`
}

type receipt struct {
	Number int64 `json:"number"`
}

func main() {
	g, err := idem.Open("idem.db")
	if err != nil {
		log.Fatal(err)
	}
	db, err := openShop(context.Background(), "shop.db")
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("POST /orders", placeOrder(g, db))
	log.Fatal(http.ListenAndServe("localhost:8080", nil))
}

func openShop(ctx context.Context, path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(5000)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)")
	if err != nil {
		return nil, err
	}
	_, err = db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY, item TEXT)")
	return db, errors.Join(err, idemsql.CreateTable(ctx, db))
}

func placeOrder(g *idem.Guard, db *sql.DB) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var o order
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		key := idem.Key{Scope: "order", ID: r.Header.Get("Idempotency-Key")}
		res, err := idemsql.DoTx(r.Context(), g, db, key, o, func(ctx context.Context, tx *sql.Tx) (rc receipt, err error) {
			err = tx.QueryRowContext(ctx, "INSERT INTO orders (item) VALUES (?) RETURNING number", o.Item).Scan(&rc.Number)
			return rc, err
		})
		switch {
		case errors.Is(err, idem.ErrInvalidKey), errors.Is(err, idem.ErrMismatch):
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		case err != nil:
			log.Print(err)
			http.Error(w, "retry with the same key", http.StatusServiceUnavailable)
		default:
			_ = json.NewEncoder(w).Encode(res.Value) // a client that has left retries
		}
	}
}
