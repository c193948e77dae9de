package frameworktest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// Request is an order of the client "acme", always with the same key.
type Request struct {
	Method    string // POST by default
	URL       string
	Transport http.RoundTripper // HTTP/1.1 by default
}

// Outcome sends the request once. It returns "broken", or the status, the Idempotency-Status in brackets,
// and the Location or body.
func (r Request) Outcome(ctx context.Context, t *testing.T) string {
	t.Helper()
	return r.send(ctx, t).outcome()
}

// reply is what a client has received. It is zero if the connection broke.
type reply struct {
	status     int
	header     http.Header
	body       string
	compressed bool
}

func (r reply) outcome() string {
	if r.status == 0 {
		return "broken"
	}
	return fmt.Sprintf("%d [%s] %.200s", r.status, r.header.Get(idemhttp.HeaderStatus), cmp.Or(r.header.Get("Location"), r.body))
}

// normalized removes the date, the framing and the headers that the protection adds.
func (r reply) normalized() reply {
	r.header = r.header.Clone()
	for _, name := range []string{"Date", "Content-Length", idemhttp.HeaderStatus, idemhttp.HeaderExpires} {
		r.header.Del(name)
	}
	return r
}

func (r Request) send(ctx context.Context, t *testing.T) reply {
	t.Helper()
	request, err := http.NewRequestWithContext(ctx, cmp.Or(r.Method, http.MethodPost), r.URL, strings.NewReader(`{"item":"book"}`))
	require.NoError(t, err)
	request.Close = true // net/http would resend a request that broke on a reused connection
	request.Header.Set("Authorization", "Bearer acme-token")
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Prefer", "wait=10")
	request.Header.Set(idemhttp.HeaderKey, "try-1")
	response, err := cmp.Or(r.Transport, http.DefaultTransport).RoundTrip(request)
	if err != nil {
		return reply{}
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return reply{}
	}
	return reply{
		status:     response.StatusCode,
		header:     response.Header,
		body:       strings.Replace(string(body), Large, "LARGE", 1),
		compressed: response.Uncompressed,
	}
}

// Post returns the outcome of a default Request to url.
func Post(t *testing.T, url string) string {
	t.Helper()
	return Request{URL: url}.Outcome(t.Context(), t)
}

// Serve serves handler until the test ends, and returns its URL.
func Serve(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}
