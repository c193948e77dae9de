package faults

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2"

	"github.com/idembolt/idem/idemhttp"
)

// sending makes work call its client through idemhttp.Send.
func sending(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := idemhttp.Send(ctx, func(ctx context.Context) (bool, error) { return true, work(ctx) })
		return err
	}
}

// tokenClient fetches a token for each request, because each expires so soon.
func tokenClient(ctx context.Context, s *site, tokenURL string) *http.Client {
	config := oauth2.Config{Endpoint: oauth2.Endpoint{TokenURL: tokenURL}}
	return config.Client(context.WithValue(ctx, oauth2.HTTPClient, directClient(s)), &oauth2.Token{RefreshToken: "refresh"})
}

func TestTokenRefusedAfterTheEffect(t *testing.T) {
	for _, send := range []bool{false, true} {
		s := newSite(t, fault{phase: responding, respond: gatewayTimeout})
		serveAPI(s)
		tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if s.broken.Load() && s.effects() > 0 {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			_, _ = io.WriteString(w, `{"access_token":"access","token_type":"Bearer","expires_in":5}`)
		}))
		t.Cleanup(tokens.Close)
		work := posting(s, retrying(tokenClient(t.Context(), s, tokens.URL)), "http://"+s.front.address)
		if send {
			work = sending(work)
		}
		call := guarded(t, s, work)
		s.broken.Store(true)
		require.Equal(t, interrupted, call())
		s.repair()
		require.Equal(t, interrupted, call())
		require.Equal(t, 1, s.effects())
	}
}

func TestTokenRefusedByTheServerOfTheAPI(t *testing.T) {
	s := newSite(t, expiredToken)
	serveAPI(s)
	origin := "http://" + s.front.address
	work := posting(s, tokenClient(t.Context(), s, origin+"/token"), origin)
	s.broken.Store(true)
	require.Equal(t, released, guarded(t, s, work)())
	require.Equal(t, released, guarded(t, s, sending(work))())
	require.Zero(t, s.effects())
}

func TestTokenRefusedByTheServerOfTheEffect(t *testing.T) {
	var charges atomic.Int64
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/token":
			charges.Add(1)
			http.Redirect(w, r, "/receipt", http.StatusSeeOther)
		case charges.Load() > 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token":"access","token_type":"Bearer","expires_in":5}`)
		}
	}))
	t.Cleanup(api.Close)
	s := newSite(t, expiredToken)
	require.Equal(t, interrupted, guarded(t, s, posting(s, tokenClient(t.Context(), s, api.URL+"/token"), api.URL))())
	require.EqualValues(t, 1, charges.Load())
}
