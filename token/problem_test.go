package token_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/token"
)

// Programs may compare Tokens.
var _ map[token.Tokens]bool

func TestWithProblemAnswersEveryRejection(t *testing.T) {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	plain, err := token.New(store, "form", token.WithProblem(nil))
	require.NoError(t, err)
	own, err := token.New(store, "form", token.WithProblem(func(w http.ResponseWriter, _ *http.Request, p *idemhttp.Problem) {
		w.WriteHeader(p.Status)
		_, _ = fmt.Fprint(w, p.Type)
	}))
	require.NoError(t, err)
	used, err := own.Issue(t.Context(), "alice")
	require.NoError(t, err)
	require.NoError(t, own.Consume(t.Context(), used.Value, "alice"))
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	protect := func(tokens *token.Tokens) http.Handler { return tokens.Protect(userOf)(http.NotFoundHandler()) }
	issue := func(tokens *token.Tokens) http.Handler { return tokens.Handler(userOf) }
	for _, tt := range []struct {
		problem string
		handler func(*token.Tokens) http.Handler
		request *http.Request
	}{
		{token.ProblemUsed, protect, submit(used.Value)},
		{token.ProblemUnknown, protect, submit(strings.Repeat("a", 40))},
		{token.ProblemMissing, protect, request(nil)},
		{token.ProblemUnavailable, protect, submit(used.Value).WithContext(ended)},
		{token.ProblemUnavailable, issue, request(nil).WithContext(ended)},
		{token.ProblemSubject, issue, httptest.NewRequest(http.MethodPost, "/", nil)},
		{token.ProblemMethod, issue, httptest.NewRequest(http.MethodGet, "/", nil)},
	} {
		want, got := serve(tt.handler(plain), tt.request), serve(tt.handler(own), tt.request)
		require.Equal(t, tt.problem, want.problem(t))
		require.Equal(t, tt.problem, got.body)
		require.Equal(t, want.status, got.status)
		want.header.Del("Content-Type")
		require.Equal(t, want.header, got.header)
	}
}

// A customer who sends a form again sees a page instead of JSON.
func ExampleWithProblem() {
	page := func(w http.ResponseWriter, _ *http.Request, p *idemhttp.Problem) {
		note := "Your order is not confirmed."
		if p.Type == token.ProblemUsed {
			note = "You already sent this form."
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(p.Status)
		_, _ = fmt.Fprintf(w, `<p>%s <a href="/orders">Check your orders</a>`, note)
	}
	tokens, err := token.New(idem.NewMemoryStore(idem.MemoryConfig{}), "order-form", token.WithProblem(page))
	if err != nil {
		fmt.Println(err)
		return
	}
	orders := tokens.Protect(nil)(http.RedirectHandler("/thanks", http.StatusSeeOther))

	issued, err := tokens.Issue(context.Background(), "")
	if err != nil {
		fmt.Println(err)
		return
	}
	r := httptest.NewRequest(http.MethodPost, "/orders", nil)
	r.Header.Set(token.Header, issued.Value)
	orders.ServeHTTP(httptest.NewRecorder(), r)
	second := httptest.NewRecorder()
	orders.ServeHTTP(second, r)
	fmt.Println(second.Code, second.Body)

	// Output:
	// 409 <p>You already sent this form. <a href="/orders">Check your orders</a>
}
