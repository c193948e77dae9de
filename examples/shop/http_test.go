package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/token"
)

// postAsBrowser calls the shop's handler with a form and the request context ctx.
func postAsBrowser(ctx context.Context, t *testing.T, s *shop, path string, form url.Values) got {
	t.Helper()
	handler, err := s.handler()
	require.NoError(t, err)
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "text/html")
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return got{w.Code, w.Body.String()}
}

func TestWorkSurvivesADisconnect(t *testing.T) {
	t.Parallel()
	s, base := openShop(t)
	form := readForm(t, base)
	for _, number := range []string{"o-1", "o-2", "o-3"} {
		require.NoError(t, s.place(t.Context(), number, order{Item: "lamp", Quantity: 1}, nil))
	}
	require.NoError(t, s.paid(t.Context(), "o-2"))
	gone, disconnect := context.WithCancel(t.Context())
	disconnect()
	for _, tt := range []struct{ path, number, want string }{
		{"/order", form.Get("number"), "PLACED"},
		{"/orders/o-1/pay", "o-1", "PAID"},
		{"/orders/o-2/ship", "o-2", "SHIPPED"},
		{"/orders/o-3/cancel", "o-3", "CANCELED"},
	} {
		postAsBrowser(gone, t, s, tt.path, form)
		state, err := s.states.Get(t.Context(), tt.number)
		assert.NoError(t, err, tt.path)
		assert.Equal(t, tt.want, state.State, tt.path)
	}
}

func TestRejectedFormKeepsItsNumberAndInput(t *testing.T) {
	t.Parallel()
	s, base := openShop(t)
	for _, tt := range []struct {
		field, value, note string
		status             int
	}{
		{"quantity", "two", "must be a whole number", http.StatusBadRequest},
		{"quantity", "21", "not enough in stock", http.StatusConflict},
		{token.FormField, "forgotten", "has expired", http.StatusConflict},
	} {
		form := readForm(t, base)
		form.Set("item", "lamp")
		form.Set(tt.field, tt.value)
		page := postAsBrowser(t.Context(), t, s, "/order", form)
		require.Equal(t, tt.status, page.status)
		require.Contains(t, page.body, tt.note)
		require.Contains(t, page.body, `name="number" value="`+form.Get("number"))
		require.Contains(t, page.body, `name="quantity" value="`+form.Get("quantity"))
		require.Contains(t, page.body, "<option selected>lamp")
	}
	require.EqualValues(t, 20, stockOf(t, s, "lamp"))
}
