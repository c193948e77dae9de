// Package orders puts idemsql.DoTx behind idemhttp, as docs/sql.md describes. After a kill or an error of the database, a
// retried request gets its one order.
package orders

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idemsql"
)

type order struct {
	Item string `json:"item"`
}

type receipt struct {
	Number int64 `json:"number"`
}

// Handler returns the protected handler that places an order.
func Handler(g *idem.Guard, db *sql.DB, scopeOf idemhttp.ScopeFunc) (http.Handler, error) {
	policy := g.Policy()                // the retention that DoTx uses
	policy.OnInterrupted = idem.Rerun() // the handler's only effect is DoTx, so it is safe to repeat
	protect, err := idemhttp.New(g, scopeOf, idemhttp.Policy(policy))
	if err != nil {
		return nil, err
	}
	return protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var o order
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			idemhttp.Fail(r.Context(), err)
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		attempt, _ := idem.AttemptFrom(r.Context())
		key := idem.Key{Scope: "order", ID: attempt.ChildKey("order")} // derived from the request's scope and key
		res, err := idemsql.DoTx(r.Context(), g, db, key, o, o.insert)
		idemhttp.Fail(r.Context(), err) // of the error responses, only that of a permanent failure is stored
		switch {
		case err == nil:
			_ = json.NewEncoder(w).Encode(res.Value) // a client that has left retries
		case errors.Is(err, idem.ErrMismatch):
			http.Error(w, "the key was used for another order", http.StatusUnprocessableEntity)
		case errors.Is(err, idem.ErrFailed):
			http.Error(w, "the order was declined", http.StatusBadRequest)
		default:
			log.Print(err)
			http.Error(w, "retry with the same key", http.StatusServiceUnavailable)
		}
	})), nil
}

func (o order) insert(ctx context.Context, tx *sql.Tx) (r receipt, err error) {
	if o.Item == "" {
		return r, idem.Permanent(errors.New("the order has no item"))
	}
	err = tx.QueryRowContext(ctx, "INSERT INTO orders (item) VALUES (?) RETURNING number", o.Item).Scan(&r.Number)
	return r, err
}
