// Office books each sale that a till posts to /sales once, in office.db. It listens on OFFICE_ADDR
// and requires OFFICE_TOKEN. See "The receiver" in docs/edge.md.
package main

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/forwarding/uplink"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
)

func main() {
	authorization := []byte(uplink.Authorization())
	guard, err := idem.Open("office.db")
	uplink.Check(err)
	policy := idem.Policy{
		Retention:     365 * 24 * time.Hour, // longer than any outage
		Lease:         time.Minute,
		OnInterrupted: idem.Rerun(), // safe, because the inbox commits each sale with its key
	}
	sales, err := inbox.New(guard, "sales", inbox.WithRetention(policy.Retention))
	uplink.Check(err)
	scope := func(*http.Request) (string, error) { return "tills", nil }
	// Webhook stores no failures, so a retry reaches the handler.
	once, err := idemhttp.New(guard, scope, idemhttp.Webhook(nil), idemhttp.Policy(policy))
	uplink.Check(err)

	book := once(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sale, err := io.ReadAll(r.Body)
		var fields struct{ Item string }
		if err == nil && (json.Unmarshal(sale, &fields) != nil || fields.Item == "") {
			w.WriteHeader(http.StatusUnprocessableEntity) // no retry can help
			return
		}
		if err == nil {
			_, err = sales.Handle(r.Context(), r.Header.Get(idemhttp.HeaderKey), func(ctx context.Context, tx *idem.Tx) error {
				return tx.Bucket("sales").Append(sale)
			})
		}
		if err != nil {
			log.Print(err)
			w.WriteHeader(http.StatusServiceUnavailable) // a 500 counts towards parking
		}
	}))
	http.HandleFunc("POST /sales", func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), authorization) != 1 {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		book.ServeHTTP(w, r)
	})
	addr := cmp.Or(os.Getenv("OFFICE_ADDR"), "127.0.0.1:8080")
	server := http.Server{Addr: addr, ReadHeaderTimeout: time.Minute, ReadTimeout: 30 * time.Minute}
	log.Fatal(server.ListenAndServe())
}
