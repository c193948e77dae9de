package upgrade_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// rowsAndSignatures returns the cases of batches over rows and files, and of signed webhooks.
func (c idemctl) rowsAndSignatures() stored.Cases {
	const (
		csv          = "id,name,cents\n007,\"Lovelace, Ada\",1999\na:b%,张伟,1\n"
		reorderedCSV = "cents,id,name\r\n1,a:b%,张伟\r\n1999,007,\"Lovelace, Ada\"\r\n"
		jsonl        = `{"id":7,"name":"Ada","cents":1999}` + "\n" + `{"id":"a:b%","name":{"x":[1.0]},"cents":null}` + "\n"
	)
	return stored.Cases{
		"each-csv":        c.rows("csv", "{id}", csv, "8,Grace,2\n", reorderedCSV),
		"each-csv-joined": c.rows("csv", "{id}/{name}", csv, "007,Grace,2\n", reorderedCSV),
		"each-jsonl":      c.rows("jsonl", "{id}", jsonl, `{"id":8,"name":"Grace","cents":2}`, `{"cents":1999, "name":"\u0041da", "id":7}`),
		"each-inputs":     c.inputs,
		"proxy-verified":  c.verified,
		"proxy-detour":    c.detours,
	}
}

const (
	webhookEvent  = `{"id":"evt_1","data":{"cents":1999},"sent":"NOW"}`
	webhookSecret = "whsec_c2VjcmV0" // "secret" in Base64
)

func (c idemctl) configuredProxy(r *stored.Run, routes string) http.Handler {
	dir := r.TempDir()
	config, secret := filepath.Join(dir, "webhooks.yaml"), filepath.Join(dir, "secret")
	require.NoError(r, os.WriteFile(secret, []byte(webhookSecret), 0o600))
	routes = strings.ReplaceAll(routes, "SECRET", strconv.Quote(secret))
	require.NoError(r, os.WriteFile(config, []byte("credentials: none\nroutes:"+routes), 0o600))
	return c.proxy(r, "--config", config)
}

// signed adds the headers of every sender, with the current time.
func signed(r *stored.Run, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		require.NoError(r, err)
		req.Body = io.NopCloser(bytes.NewReader(body))
		sign := func(key, preamble string) []byte {
			mac := hmac.New(sha256.New, []byte(key))
			mac.Write(append([]byte(preamble), body...))
			return mac.Sum(nil)
		}
		now, toBase64 := strconv.FormatInt(time.Now().Unix(), 10), base64.StdEncoding.EncodeToString
		for name, value := range map[string]string{
			"Stripe-Signature":          "t=" + now + ",v1=" + hex.EncodeToString(sign(webhookSecret, now+".")),
			"X-Slack-Request-Timestamp": now,
			"X-Slack-Signature":         "v0=" + hex.EncodeToString(sign(webhookSecret, "v0:"+now+":")),
			"X-GitHub-Delivery":         "delivery-1",
			"X-Hub-Signature-256":       "sha256=" + hex.EncodeToString(sign(webhookSecret, "")),
			"X-Shopify-Webhook-Id":      "delivery-2",
			"X-Shopify-Hmac-Sha256":     toBase64(sign(webhookSecret, "")),
			"Webhook-Id":                "msg_1",
			"Webhook-Timestamp":         now,
			"Webhook-Signature":         "v1," + toBase64(sign("secret", "msg_1."+now+".")),
		} {
			req.Header.Set(name, value)
		}
		next.ServeHTTP(w, req)
	})
}

func (c idemctl) verified(r *stored.Run) {
	proxy := c.configuredProxy(r, `
  POST /stripe: {signature: stripe, secret-file: SECRET, scope: stripe, key-fields: id, compare-fields: data.cents}
  POST /slack: {signature: slack, secret-file: SECRET, scope: slack, key-fields: id, compare-fields: none}
  POST /github: {signature: github, secret-file: SECRET, scope: github, key-header: X-GitHub-Delivery}
  POST /shopify: {signature: shopify, secret-file: SECRET, scope: shopify, key-header: X-Shopify-Webhook-Id}
  POST /standard: {signature: standard-webhooks, secret-file: SECRET, scope: standard, key-header: Webhook-Id}
`)
	for _, path := range []string{"/stripe", "/slack", "/github", "/shopify", "/standard"} {
		r.Observe("#", path)
		r.Redeliver(signed(r, proxy), path, "application/json", webhookEvent)
	}
	r.Observe("# unsigned")
	r.Redeliver(proxy, "/stripe", "application/json", webhookEvent)

	r.Observe("# a verified detour occupies its id")
	r.Corrected("NOW 422 mismatch [path] false", "NOW 201 replayed true") // the sender kept failing after its URL was corrected
	r.Corrected("LATER 422 mismatch [path] false", "LATER 201 replayed true")
	r.Corrected("5 422 mismatch [field data path] false", "5 422 mismatch [field data] false")
	for _, path := range []string{"/stripe/", "/stripe"} {
		r.Redeliver(signed(r, proxy), path, "application/json", strings.Replace(webhookEvent, "evt_1", "evt_2", 1))
	}
}

// detours stores events that were sent with a trailing slash. The second scope is too long for the prefix, so it is hashed.
func (c idemctl) detours(r *stored.Run) {
	proxy := c.configuredProxy(r, `
  POST /short: {webhook: true, scope: short, key-fields: id, ignore-fields: sent}
  POST /long: {webhook: true, scope: `+strings.Repeat("l", idem.MaxScopeBytes)+`, key-fields: id, ignore-fields: sent}
`)
	paths := []string{"/short/", "/long/"}
	if !r.Writing {
		paths = append(paths, "/short", "/long") // a detour does not occupy the id of a direct delivery
	}
	for _, path := range paths {
		r.Observe("#", path)
		r.Redeliver(proxy, path, "application/json", webhookEvent)
	}
	succeed(r.T, c.command("get", "detour:short/evt_1"))
}
