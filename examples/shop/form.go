package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/token"
)

var formPage = template.Must(template.New("form").Parse(`<!DOCTYPE html>
<title>Order</title>
<form method="post">
  {{.Token}}
  <input type="hidden" name="number" value="{{.Number}}">
  <select name="item" aria-label="Item">
    {{range $item, $price := .Prices}}<option{{if eq $item $.Item}} selected{{end}}>{{$item}}</option>{{end}}
  </select>
  <input name="quantity" value="{{.Quantity}}" aria-label="Quantity">
  <button>Order</button>
</form>
<p role="status">{{.Note}}</p>
<p><a href="/order">Start another order</a></p>
`))

var orderPage = template.Must(template.New("order").Parse(`<!DOCTYPE html>
<title>Your order</title>
<p>Thank you for your order.</p>
<p>Order {{.Number}} of {{.Quantity}} × {{.Item}} is {{.State}}.</p>
<p><a href="/order">Start another order</a></p>
`))

// formView fills formPage.
type formView struct {
	Number, Item, Quantity, Note string
	Token                        template.HTML
	Prices                       map[string]int64
}

// invalidError marks input that the customer must correct.
type invalidError struct{ error }

// wantsPage reports whether the client asks for HTML, as a browser does when it navigates.
func wantsPage(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/html")
}

// form shows the order form. A browser gets the order's number in its address, where neither a
// reload nor the Back button can replace it.
func (s *shop) form(w http.ResponseWriter, r *http.Request) {
	number := r.FormValue("number")
	if number == "" {
		number = "f-" + rand.Text()
		if wantsPage(r) {
			http.Redirect(w, r, "/order?number="+number, http.StatusSeeOther)
			return
		}
	}
	note := ""
	if _, err := s.orders.Get(r.Context(), number); err == nil {
		note = "You already sent this form."
	}
	s.showForm(w, r, http.StatusOK, number, note)
}

// showForm answers with the customer's input, and a new token that is valid for number.
func (s *shop) showForm(w http.ResponseWriter, r *http.Request, status int, number, note string) {
	field, err := s.forms.Field(r.Context(), number)
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "private, no-cache")
	w.WriteHeader(status)
	_ = formPage.Execute(w, formView{ // it fails only if the client is gone
		Number: number, Note: note, Token: field, Prices: prices(),
		Item: r.PostFormValue("item"), Quantity: cmp.Or(r.PostFormValue("quantity"), "1"),
	})
}

// submit redirects a submission and its duplicates to their order. After an error, the form comes
// back with the same number, so sending it again cannot place a second order.
func (s *shop) submit(w http.ResponseWriter, r *http.Request) {
	number := r.FormValue("number")
	err := s.placeForm(r, number)
	switch {
	case err == nil:
		http.Redirect(w, r, "/orders/"+url.PathEscape(number), http.StatusSeeOther)
	case !wantsPage(r):
		refuse(w, err)
	case errors.Is(err, idem.ErrMismatch), errors.Is(err, errTaken):
		s.showForm(w, r, http.StatusUnprocessableEntity, number, "You already sent this form with other details.")
	case tokenRejected(err):
		s.showForm(w, r, http.StatusConflict, number, "This form has expired. Check it, and press Order again.")
	default:
		status, reason := explain(err)
		s.showForm(w, r, status, number, "Your order is not confirmed: "+reason+".")
	}
}

// placeForm places a form's order and consumes its token, both or neither.
func (s *shop) placeForm(r *http.Request, number string) error {
	quantity, err := strconv.ParseInt(r.PostFormValue("quantity"), 10, 64)
	if err != nil {
		return invalidError{errors.New("the quantity must be a whole number")}
	}
	o := order{Item: r.PostFormValue("item"), Quantity: quantity}
	if err := o.validate(number); err != nil {
		return invalidError{err}
	}
	ctx, cancel := detach(r)
	defer cancel()
	return s.place(ctx, number, o, func(ctx context.Context, tx *idem.Tx) error {
		return s.forms.On(tx.Records()).Consume(ctx, r.PostFormValue(token.FormField), number)
	})
}

func tokenRejected(err error) bool {
	return errors.Is(err, token.ErrUsed) || errors.Is(err, token.ErrExpired) ||
		errors.Is(err, token.ErrUnknown) || errors.Is(err, token.ErrSubject)
}
