//go:build unix

package tests

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// routeFindings returns the severity and the text of each of doctor's findings about routes.
func routeFindings(t *testing.T, s *shop) (found []string) {
	t.Helper()
	code, out, said := s.run("doctor", "--json")
	require.Zero(t, code, said)
	var report struct {
		Findings []struct{ Name, Severity, Seen string }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	for _, f := range report.Findings {
		if f.Name == "keyless-route" || f.Name == "webhook-mismatches" || f.Name == "bad-signatures" || f.Name == "other-hosts" || f.Name == "own-host" {
			found = append(found, f.Severity+": "+f.Seen)
		}
	}
	return found
}

func deliver(t *testing.T, url, body string, times int) {
	t.Helper()
	for range times {
		r := request(t, http.MethodPost, url, "", body)
		r.Header.Del("Idempotency-Key")
		r.Header.Set("Content-Type", "application/json")
		_, err := send(r)
		require.NoError(t, err)
	}
}

func TestDoctorReportsRoutesThatDoNotProtect(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	flags := []string{"--scope", "hooks", "--route", "/api key=optional"}
	for _, path := range []string{"/typo", "/tried", "/new", "/mixed", "/reused", "/once"} {
		flags = append(flags, "--route", path+" webhook=true key=optional key-fields=id")
	}
	f := s.proxy(service.URL, flags...)
	const keyless = `{"event":"private"}`
	for path, times := range map[string]int{"/api": 20, "/typo": 30, "/tried": 4, "/new": 1, "/mixed": 20} {
		deliver(t, f.url+path, keyless, times)
	}
	deliver(t, f.url+"/mixed", `{"id":"mixed"}`, 2)
	for path, times := range map[string]int{"/reused": 5, "/once": 1} {
		deliver(t, f.url+path, fmt.Sprintf(`{"id":%q,"state":"open"}`, path), 1)
		deliver(t, f.url+path, fmt.Sprintf(`{"id":%q,"state":"private"}`, path), times)
	}
	typo := "warning: Route /typo never found its key in 14 days: 30 requests passed without id"
	want := []string{
		"note: Route /api never found its key in 14 days: 20 requests passed without Idempotency-Key",
		"note: Route /once rejected 1 webhook request in 14 days: an earlier, different request had the same key",
		"warning: Route /reused rejected 5 webhook requests in 14 days: an earlier, different request had the same key",
		"note: Route /tried never found its key in 14 days: 4 requests passed without id",
		typo,
	}
	require.ElementsMatch(t, want, routeFindings(t, s), "running")

	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.Equal(t, 2, strings.Count(log, `without a key" route=/typo`), log)
	require.NotContains(t, log, "private")
	require.ElementsMatch(t, want, routeFindings(t, s), "stopped")

	f = s.proxy(service.URL, "--scope", "hooks", "--route", "/typo webhook=true key-fields=event")
	deliver(t, f.url+"/typo", keyless, 1)
	require.NotContains(t, routeFindings(t, s), typo, "corrected")
}

func TestDoctorReportsARouteThatRejectsEverySignature(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	const event = `{"id":"evt_1"}`
	secretFile := filepath.Join(t.TempDir(), "secret")
	start := func(secret string) (url string, stop func()) {
		require.NoError(t, os.WriteFile(secretFile, []byte(secret), 0o600))
		f := s.proxy(service.URL, "--scope", "hooks", "--route", "/h key-fields=id signature=github secret-file="+secretFile)
		return f.url + "/h", func() {
			require.NoError(t, f.Process.Signal(syscall.SIGTERM))
			f.end(t)
		}
	}
	sign := func(url, header, secret string, times int) {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(event))
		for range times {
			r := request(t, http.MethodPost, url, "", event)
			r.Header.Set(header, fmt.Sprintf("sha256=%x", mac.Sum(nil)))
			_, err := send(r)
			require.NoError(t, err)
		}
	}
	const github = "X-Hub-Signature-256"
	warning := []string{"warning: Route /h rejected the signature of its last 5 signed requests"}

	url, stop := start("wrong")
	deliver(t, url, event, 20)
	require.Empty(t, routeFindings(t, s), "scanners")
	sign(url, github, "right", 1)
	require.Equal(t, []string{"note: Route /h rejected the signature of its last 1 signed request"}, routeFindings(t, s))
	sign(url, "Stripe-Signature", "right", 4)
	require.Equal(t, warning, routeFindings(t, s), "wrong secret or scheme")
	stop()
	require.Equal(t, warning, routeFindings(t, s), "stopped")

	url, stop = start("right")
	sign(url, github, "right", 1)
	require.Empty(t, routeFindings(t, s), "corrected")
	deliver(t, url, event, 20)
	sign(url, github, "forged", 4)
	require.Empty(t, routeFindings(t, s), "scanners and a few forgeries")
	sign(url, github, "rotated", 1)
	require.Equal(t, warning, routeFindings(t, s), "rotated at the sender only")
	sign(url, github, "right", 1)
	require.Empty(t, routeFindings(t, s), "accepted again")
	stop()
	require.Empty(t, routeFindings(t, s), "stopped")
}

func TestDoctorReportsRoutesThatMissByTheirHost(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	flags := []string{"--scope", "hooks"}
	for _, pattern := range []string{"POST a.test/pay", "POST b.test/pay", "a.test/{x}/b", "b.test/a/{x}", "a.test/any", "/any"} {
		flags = append(flags, "--route", pattern+" key-fields=id")
	}
	f := s.proxy(service.URL, flags...)
	for path, times := range map[string]int{"/pay": 6, "/a/1": 1, "/any": 6, "/unrouted": 6} {
		deliver(t, f.url+path, `{"id":1}`, times)
	}
	_, err := send(request(t, http.MethodGet, f.url+"/a/1", "", ""))
	require.NoError(t, err)
	const pay = ": Route POST */pay missed 6 requests in 14 days only because of the host"
	require.ElementsMatch(t, []string{"warning" + pay, "note: Route */a/{x} missed 1 request in 14 days only because of the host"}, routeFindings(t, s))

	corrected := request(t, http.MethodPost, f.url+"/pay", "", `{"id":2}`)
	corrected.Host = "b.test"
	_, err = send(corrected)
	require.NoError(t, err)
	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.Equal(t, 1, strings.Count(log, `route="POST */pay" host=127.0.0.1`), log)
	require.Contains(t, routeFindings(t, s), "note"+pay)
}

func TestDoctorReportsTheOwnAddressInAKey(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	hosts := map[string]string{"/v4": "127.0.0.1:8080", "/v6": "[::1]:8080", "/name": "LocalHost", "/tenant": "a.example"}
	flags := []string{"--scope", "hooks", "--route", "/plain key-fields=id"}
	for path := range hosts {
		flags = append(flags, "--route", path+" webhook=true key-fields=host:*,id")
	}
	f := s.proxy(service.URL, flags...)
	deliver(t, f.url+"/plain", `{"id":1}`, 1)
	var want []string
	for path, host := range hosts {
		for id := range 12 {
			r := request(t, http.MethodPost, f.url+path, "", fmt.Sprintf(`{"id":%d}`, id))
			r.Host = host
			_, err := send(r)
			require.NoError(t, err)
		}
		if path != "/tenant" {
			want = append(want, "note: Route "+path+" had the server's own address as the host in a key in the last 14 days")
		}
	}
	require.ElementsMatch(t, want, routeFindings(t, s), "running")
	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.Equal(t, len(want), strings.Count(log, "own address"), log)
	require.ElementsMatch(t, want, routeFindings(t, s), "stopped")
}

func TestDoctorNamesTheWebhookThatRejectsItsKeys(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	f := s.proxy(service.URL, "--scope", "hooks", "--route", "/api",
		"--route", "/typo webhook=true key-fields=messageId", "--route", "/right webhook=true key-fields=MessageId")
	doctor := func() string {
		_, out, _ := s.run("doctor")
		return out
	}
	deliver(t, f.url+"/api", "{}", 1)
	deliver(t, f.url+"/right", "{}", 1)
	deliver(t, f.url+"/right", `{"MessageId":"m1"}`, 1)
	require.Contains(t, doctor(), "For a webhook, compare the route's key-fields or key-header")
	require.NotContains(t, doctor(), "never found")
	deliver(t, f.url+"/typo", `{"MessageId":"m1"}`, 3)
	require.Contains(t, doctor(), "Route /typo never found its key in messageId.")
}

func TestWebhookThatRunsAgainIsVisible(t *testing.T) {
	t.Parallel()
	var effects atomic.Int32
	s, service := newShop(t), httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		effects.Add(1)
		_, _ = fmt.Fprint(w, "private")
	}))
	t.Cleanup(service.Close)
	f := s.proxy(service.URL, "--scope", "hooks", "--route", "/hook key-fields=id webhook=true success-body=success")
	deliver(t, f.url+"/hook", `{"id":"1"}`, 12)
	require.EqualValues(t, 12, effects.Load())
	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.Equal(t, 2, strings.Count(log, `runs the handler again" route=/hook status=200`), log)
	require.NotContains(t, log, "private")

	_, doctor, _ := s.run("doctor")
	require.Contains(t, doctor, "runs again on each retry")
	shown, _ := s.paste(doctor, "stats")
	require.Contains(t, shown, "hooks\t12\t")
}
