package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"
	"github.com/stripe/stripe-go/v85/webhook"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

// TestWebhookThroughProxy runs idemctl with the configuration in docs/webhooks.md.
func TestWebhookThroughProxy(t *testing.T) {
	needs.Markdown(t)
	const secret = "whsec_test"
	var handled atomic.Int32
	upstream := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			_, err = webhook.ConstructEvent(body, r.Header.Get("Stripe-Signature"), secret)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		handled.Add(1)
	}))
	dir := installProxy(t)
	url, kill := startProxy(t, dir, upstream.URL)
	require.Equal(t, "400 released", deliver(t, url, "whsec_forged", 3))
	require.Equal(t, "200 executed", deliver(t, url, secret, 3))
	require.Equal(t, "200 replayed", deliver(t, url, secret, 2))
	kill()
	url, _ = startProxy(t, dir, upstream.URL)
	require.Equal(t, "200 replayed", deliver(t, url, secret, 1))
	require.EqualValues(t, 1, handled.Load())
}

// deliver signs and sends the event, and returns the HTTP and idempotency statuses.
func deliver(t *testing.T, url, secret string, pending int) string {
	t.Helper()
	const event = `{"id": "evt_1", "object": "event", "api_version": %q, "pending_webhooks": %d,
  "type": "charge.succeeded", "data": {"object": {"id": "ch_1"}}}`
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: fmt.Appendf(nil, event, stripe.APIVersion, pending), Secret: secret, Timestamp: time.Now(),
	})
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/hooks/stripe", bytes.NewReader(signed.Payload))
	require.NoError(t, err)
	r.Close = true
	r.Header.Set("Content-Type", "application/json; charset=utf-8")
	r.Header.Set("Stripe-Signature", signed.Header)
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return fmt.Sprintf("%d %s", resp.StatusCode, resp.Header.Get(idemhttp.HeaderStatus))
}

// installProxy returns a directory that contains idemctl and the guide's configuration.
func installProxy(t *testing.T) string {
	t.Helper()
	dir := needs.SocketDir(t)
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-buildvcs=false", "-o", dir, "./cmd/idemctl").CombinedOutput()
	require.NoError(t, err, "%s", out)
	guide, err := os.ReadFile("../../docs/webhooks.md")
	require.NoError(t, err)
	_, config, _ := strings.Cut(string(guide), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "webhooks.yaml"), []byte(config), 0o600))
	return dir
}

func startProxy(t *testing.T, dir, upstream string) (url string, kill func()) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "idemctl"), "proxy",
		"--config", filepath.Join(dir, "webhooks.yaml"), "--listen", "127.0.0.1:0", "--to", upstream)
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	t.Cleanup(kill)
	listening := regexp.MustCompile(`listening on (\S+),`)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if match := listening.FindStringSubmatch(lines.Text()); match != nil {
			return match[1], kill
		}
		t.Log(lines.Text())
	}
	require.FailNow(t, "the proxy did not start")
	return "", nil
}
