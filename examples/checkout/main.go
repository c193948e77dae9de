// Checkout serves an order form that places one order, however often it is sent. See "An order
// form" in docs/choosing.md.
package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"html/template"
	"log"
	"net/http"
	"time"

	"github.com/idembolt/idem"
)

var form = template.Must(template.New("").Parse(`<!DOCTYPE html><title>Order</title>
<form method="post"><label>Item <input name="item" value="{{.item}}"></label> <button>Order</button></form>
{{.note}}
<p><a href="/">Start another order</a>`))

const thanks = `<!DOCTYPE html><title>Thank you</title>
Thank you for your order.
<p><a href="/">Start another order</a>`

func show(w http.ResponseWriter, status int, item, note string) {
	w.WriteHeader(status)
	if err := form.Execute(w, map[string]string{"item": item, "note": note}); err != nil {
		log.Print(err)
	}
}

func key(r *http.Request) idem.Key {
	var session string
	if cookie, err := r.Cookie("session"); err == nil { // your login sets it
		session = cookie.Value
	}
	return idem.Key{Scope: fmt.Sprintf("checkout:%x", sha256.Sum256([]byte(session))), ID: r.PathValue("id")}
}

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "`address` to listen on")
	flag.Parse()
	guard, err := idem.Open("orders.db")
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/checkout/"+rand.Text(), http.StatusSeeOther)
	})
	http.HandleFunc("GET /checkout/{id}", func(w http.ResponseWriter, r *http.Request) {
		note := ""
		if _, err := guard.Store().Get(r.Context(), key(r)); err == nil {
			note = "You already sent this form."
		}
		show(w, http.StatusOK, "", note)
	})
	http.HandleFunc("POST /checkout/{id}", func(w http.ResponseWriter, r *http.Request) {
		item := r.FormValue("item")
		if item == "" {
			show(w, http.StatusUnprocessableEntity, item, "Please name an item.")
			return
		}
		// A second click cancels the first request, but must not cancel the order.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
		defer cancel()
		res, err := idem.Do(ctx, guard, key(r), item, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			return place(ctx, item)
		}, idem.WithWait(20*time.Second))
		switch {
		case err == nil:
			http.Redirect(w, r, "/orders/"+res.Value, http.StatusSeeOther)
		case errors.Is(err, idem.ErrMismatch):
			show(w, http.StatusConflict, item, "You already sent this form with other details.")
		case errors.Is(err, idem.ErrInvalidKey):
			http.NotFound(w, r)
		default:
			log.Print(err)
			show(w, http.StatusServiceUnavailable, item, "Your order is not confirmed. Press Order again, or contact us.")
		}
	})
	http.HandleFunc("GET /orders/{number}", func(w http.ResponseWriter, _ *http.Request) {
		if _, err := fmt.Fprint(w, thanks); err != nil {
			log.Print(err)
		}
	})
	log.Fatal(http.ListenAndServe(*listen, http.NewCrossOriginProtection().Handler(http.DefaultServeMux)))
}

func place(_ context.Context, item string) (number string, err error) {
	time.Sleep(time.Second) // long enough for a second click
	fmt.Println("ordered a", item)
	return "1042", nil
}
