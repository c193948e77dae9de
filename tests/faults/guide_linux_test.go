package faults

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// guide describes how the client that the library guide links to reaches the server.
type guide struct {
	scheme string
	used   bool // an earlier request has succeeded, so a client that kept its connection would send into the dead link
}

func (g guide) start(t *testing.T, s *site) func() outcome {
	s.http1 = true
	connectGuide(t, s, serveHTTP(t, s, g.scheme))
	origin := g.scheme + "://" + s.front.address
	if g.used {
		holdUntilRequested(t, s)
		_, err := charge(t.Context(), origin)
		require.NoError(t, err)
	}
	return guardedCharge(t, s, origin+"/charge")
}

// holdUntilRequested keeps the caller's context alive until the call has asked for a connection.
// Otherwise the closing bytes of an earlier connection could meet the fault and end it too soon.
func holdUntilRequested(t *testing.T, s *site) {
	requested, request := context.WithCancel(t.Context())
	s.caller = httptrace.WithClientTrace(s.caller, &httptrace.ClientTrace{
		GetConn: func(string) { request() },
	})
	giveUp := s.giveUp
	s.giveUp = func() {
		<-requested.Done()
		giveUp()
	}
}

// connectGuide makes the printed client dial through the site and trust the server until the test ends.
func connectGuide(t *testing.T, s *site, server *httptest.Server) {
	t.Cleanup(func() { chargeClient = newChargeClient() })
	transport := chargeClient.Transport.(*http.Transport)
	transport.DialContext = s.dial
	transport.ForceAttemptHTTP2 = true // restores the default, which a custom dialer turns off
	if server.TLS != nil {
		roots := x509.NewCertPool()
		roots.AddCert(server.Certificate())
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
}

func guardedCharge(t *testing.T, s *site, url string) func() outcome {
	return guarded(t, s, func(ctx context.Context) error {
		_, err := charge(ctx, url)
		if err != nil {
			return fmt.Errorf("order 17: %w", err)
		}
		return nil
	})
}

func TestExampleHasTheTestedClient(t *testing.T) {
	source, err := os.ReadFile("printed_linux_test.go")
	require.NoError(t, err)
	_, code, found := strings.Cut(string(source), "\n)\n\n") // the end of the imports
	require.True(t, found)
	example, err := os.ReadFile("../../idemhttp/example_send_test.go")
	require.NoError(t, err)
	require.Contains(t, string(example), code)
	require.Positive(t, chargeClient.Timeout)
}

// TestGuideStatuses answers the first call with a status, and would charge at the second.
func TestGuideStatuses(t *testing.T) {
	for _, c := range []struct {
		statuses []int
		want     []outcome
		charges  int
	}{
		{[]int{200, 201, 204}, []outcome{completed, completed}, 1},
		{[]int{401, 429}, []outcome{released, completed}, 1},
		{[]int{402}, []outcome{failed, failed}, 0},
		{[]int{300, 301, 302, 303, 304, 307, 308, 400, 403, 404, 408, 409, 500, 502, 503, 511}, []outcome{interrupted, interrupted}, 0},
	} {
		for _, status := range c.statuses {
			t.Run(strconv.Itoa(status), func(t *testing.T) {
				s := newSite(t, fault{phase: responding})
				call := guardedCharge(t, s, serveStatus(t, s, status)+"/charge")
				s.broken.Store(true)
				first := call()
				s.repair()
				require.Equal(t, c.want, []outcome{first, call()})
				require.Equal(t, c.charges, s.effects())
			})
		}
	}
}

// serveStatus starts a server that answers with status while the site is broken, and returns its URL. Redirects lead to a login page.
func serveStatus(t *testing.T, s *site, status int) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/login", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/charge", func(w http.ResponseWriter, _ *http.Request) {
		answer := http.StatusOK
		if s.broken.Load() {
			answer = status
		}
		if answer < http.StatusMultipleChoices {
			s.charges.Add(1)
		}
		w.Header().Set("Location", "/login")
		w.WriteHeader(answer)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}
