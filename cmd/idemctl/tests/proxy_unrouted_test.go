//go:build unix

package tests

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoctorReportsUnroutedKeys(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(service.Close)
	f := s.proxy(service.URL, "--scope", "shop", "--route", "POST /charges key=optional", "--route", "/hook key-header=X-Delivery")
	hook := request(t, http.MethodPost, f.url+"/hooks", "", "x")
	hook.Header.Set("X-Delivery", "k")
	for _, r := range []*http.Request{
		hook,
		request(t, http.MethodPost, f.url+"/private", "k", "x"),
		request(t, http.MethodPut, f.url+"/charges", "k", "x"),
		// Not counted:
		request(t, http.MethodPost, f.url+"/charges", "", "x"),
		request(t, http.MethodPost, f.url+"/private", "", "x"),
		request(t, http.MethodGet, f.url+"/private", "k", ""),
	} {
		if r.Header.Get("Idempotency-Key") == "" {
			r.Header.Del("Idempotency-Key")
		}
		_, err := send(r)
		require.NoError(t, err)
	}
	const finding = "3 requests with an idempotency key matched no protected route"
	_, out, _ := s.run("doctor")
	require.Contains(t, out, finding, "running")
	require.Regexp(t, `\n +idemctl .*tail `, out)

	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.Equal(t, 1, strings.Count(log, "matched no route"))
	require.NotContains(t, log, "/private")
	_, out, _ = s.run("doctor")
	require.Contains(t, out, finding, "at rest")
	require.NotRegexp(t, `\n +idemctl .*tail `, out)
	require.Contains(t, out, "Once the service is running")
}
