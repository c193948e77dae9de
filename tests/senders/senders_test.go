// Package senders compares the proxy's verification of signatures with the senders' SDKs.
package senders

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/slack-go/slack"
	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"
	stripe "github.com/stripe/stripe-go/v85/webhook"
)

const (
	secret      = "whsec_c2VjcmV0IGZvciB0ZXN0cw=="
	wrongSecret = "whsec_d3Jvbmcgc2VjcmV0"
	event       = "{\"id\": \"evt_1\", \"text\": \"支付\"}\r\n"
)

type sdk struct {
	sign   func(t *testing.T, secret string, at time.Time) http.Header
	verify func(h http.Header, body []byte) error
}

var sdks = map[string]sdk{
	"stripe": {
		func(_ *testing.T, secret string, at time.Time) http.Header {
			signed := stripe.GenerateTestSignedPayload(&stripe.UnsignedPayload{Payload: []byte(event), Secret: secret, Timestamp: at})
			return http.Header{"Stripe-Signature": {signed.Header}}
		},
		func(h http.Header, body []byte) error {
			return stripe.ValidatePayload(body, h.Get("Stripe-Signature"), secret)
		},
	},
	"standard-webhooks": {
		func(t *testing.T, secret string, at time.Time) http.Header {
			signer, err := standard.NewWebhook(secret)
			require.NoError(t, err)
			signature, err := signer.Sign("msg_1", at, []byte(event))
			require.NoError(t, err)
			return http.Header{"Webhook-Id": {"msg_1"}, "Webhook-Timestamp": {fmt.Sprint(at.Unix())}, "Webhook-Signature": {signature}}
		},
		func(h http.Header, body []byte) error {
			verifier, err := standard.NewWebhook(secret)
			if err != nil {
				return err
			}
			return verifier.Verify(body, h)
		},
	},
	"slack": {
		func(_ *testing.T, secret string, at time.Time) http.Header { // the SDK only verifies
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write(fmt.Appendf(nil, "v0:%d:%s", at.Unix(), event))
			return http.Header{"X-Slack-Request-Timestamp": {fmt.Sprint(at.Unix())}, "X-Slack-Signature": {fmt.Sprintf("v0=%x", mac.Sum(nil))}}
		},
		func(h http.Header, body []byte) error {
			verifier, err := slack.NewSecretsVerifier(h, secret)
			if err != nil {
				return err
			}
			_, _ = verifier.Write(body)
			return verifier.Ensure()
		},
	},
}

func TestProxyAgreesWithTheSDKs(t *testing.T) {
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-buildvcs=false", "-o", dir, "./cmd/idemctl").CombinedOutput()
	require.NoError(t, err, "%s", out)
	for name, s := range sdks {
		t.Run(name, func(t *testing.T) {
			url := startProxy(t, filepath.Join(dir, "idemctl"), name, s)
			for _, tt := range []struct {
				secret, body string
				age          time.Duration
				want         string
			}{
				{wrongSecret, event, 0, "401 ignored"},
				{secret, strings.TrimSpace(event), 0, "401 ignored"},
				{secret, event, 6 * time.Minute, "401 ignored"},
				{secret, event, 0, "200 executed"},
				{secret, event, 3 * time.Minute, "200 replayed"},
				{wrongSecret, event, 0, "401 ignored"},
			} {
				h := s.sign(t, tt.secret, time.Now().Add(-tt.age))
				require.Equal(t, strings.HasPrefix(tt.want, "200"), s.verify(h, []byte(tt.body)) == nil, "%v", tt)
				require.Equal(t, tt.want, deliver(t, url, h, tt.body), "%v", tt)
			}
		})
	}
}

func deliver(t *testing.T, url string, h http.Header, body string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/hook", strings.NewReader(body))
	require.NoError(t, err)
	r.Header, r.Close = h, true
	r.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Idempotency-Status"))
}

// startProxy returns the address of a proxy in front of a service that verifies again with the SDK.
func startProxy(t *testing.T, idemctl, scheme string, s sdk) string {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err != nil || s.verify(r.Header, body) != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(service.Close)
	cmd := exec.CommandContext(t.Context(), idemctl, "--db", "idem.db", "proxy", "--listen", "127.0.0.1:0", "--to", service.URL,
		"--route", "POST /hook webhook=true scope=hook key-fields=id secret-file=secret signature="+scheme)
	cmd.Dir = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "secret"), []byte(secret+"\n"), 0o600))
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	listening := regexp.MustCompile(`listening on (\S+),`)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if match := listening.FindStringSubmatch(lines.Text()); match != nil {
			return match[1]
		}
		t.Log(lines.Text())
	}
	require.FailNow(t, "the proxy did not start")
	return ""
}
