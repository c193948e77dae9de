package proxy

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Secrets that are valid in every scheme.
const (
	newSecret   = "whsec_bmV3IHNlY3JldCBmb3IgdGVzdHM="
	oldSecret   = "whsec_b2xkIHNlY3JldCBmb3IgdGVzdHM="
	wrongSecret = "whsec_d3Jvbmcgc2VjcmV0"
	signedEvent = `{"id":"evt_1"}`
)

// signedBy returns the headers that a sender adds. It does not use the table of schemes.
func signedBy(sender, secret, body string, at time.Time) http.Header {
	t := fmt.Sprint(at.Unix())
	mac := func(text string) []byte {
		h := hmac.New(sha256.New, []byte(secret))
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	switch sender {
	case "github":
		return http.Header{"X-Hub-Signature-256": {fmt.Sprintf("sha256=%x", mac(body))}}
	case "shopify":
		return http.Header{"X-Shopify-Hmac-Sha256": {base64.StdEncoding.EncodeToString(mac(body))}}
	case "slack":
		return http.Header{"X-Slack-Signature": {fmt.Sprintf("v0=%x", mac("v0:"+t+":"+body))}, "X-Slack-Request-Timestamp": {t}}
	case "stripe":
		return http.Header{"Stripe-Signature": {fmt.Sprintf("t=%s,v1=00,v1=%x,v0=11", t, mac(t+"."+body))}}
	}
	key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	secret = string(key)
	signature := base64.StdEncoding.EncodeToString(mac("msg_1." + t + "." + body))
	return http.Header{"Webhook-Id": {"msg_1"}, "Webhook-Timestamp": {t}, "Webhook-Signature": {"v1a,AAAA v1,AAAA v1," + signature}}
}

func secretFile(tb testing.TB, content string) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "secret")
	require.NoError(tb, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// routesConfig parses routes in the syntax of --route. SECRETS stands for a file with the new and the old secret.
func routesConfig(tb testing.TB, routes ...string) (*Config, error) {
	tb.Helper()
	text := "to: http://127.0.0.1:1\n<<: {scope: shop, credentials: usual}\nroutes:\n- " + strings.Join(routes, "\n- ")
	path := secretFile(tb, newSecret+"\n"+oldSecret+"\n")
	c, err := Parse(filepath.Join(filepath.Dir(path), "proxy.yaml"), strings.NewReader(strings.ReplaceAll(text, "SECRETS", "secret-file=secret")))
	if err != nil {
		return nil, err
	}
	return c, c.Validate()
}

// rig is a proxy's handler in front of a service.
type rig struct {
	http.Handler
	guard     *idem.Guard
	upstream  string // the URL of the service
	log       bytes.Buffer
	events    atomic.Int64 // of the guard, which reports every claim, replay and count
	forwarded atomic.Int64
}

// newRig takes nil for a service that echoes the body.
func newRig(tb testing.TB, service http.HandlerFunc, routes ...string) *rig {
	tb.Helper()
	p := new(rig)
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.forwarded.Add(1)
		if service != nil {
			service(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	tb.Cleanup(upstream.Close)
	p.upstream = upstream.URL
	c, err := routesConfig(tb, routes...)
	require.NoError(tb, err)
	require.NoError(tb, c.Set("to", upstream.URL))
	p.guard, err = idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithObserver(func(idem.Event) { p.events.Add(1) }))
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, p.guard.Close()) })
	p.Handler, err = NewHandler(p.guard, c, slog.New(slog.NewTextHandler(&p.log, nil)))
	require.NoError(tb, err)
	return p
}

// send takes a method and a target. The header may have a Host.
func (p *rig) send(line string, header http.Header, body io.Reader) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(line, " ")
	r := httptest.NewRequest(method, target, body)
	if header != nil {
		r.Header, r.Host = header.Clone(), cmp.Or(header.Get("Host"), r.Host)
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w
}

// outcome sends a request and returns its HTTP and idempotency statuses.
func (p *rig) outcome(line string, header http.Header, body string) string {
	w := p.send(line, header, strings.NewReader(body))
	return strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Header().Get(idemhttp.HeaderStatus)))
}

// requireRejected checks that a request reaches neither the store nor the service.
func (p *rig) requireRejected(tb testing.TB, reason, line string, header http.Header, body io.Reader) {
	tb.Helper()
	events, counters, forwarded := p.events.Load(), p.guard.Counters(), p.forwarded.Load()
	w := p.send(line, header, body)
	require.Contains(tb, w.Body.String(), "urn:idem:problem:"+reason, "%s %v", line, header)
	require.GreaterOrEqual(tb, w.Code, 400)
	require.Equal(tb, events, p.events.Load())
	require.Equal(tb, counters, p.guard.Counters())
	require.Equal(tb, forwarded, p.forwarded.Load())
}

func TestSchemes(t *testing.T) {
	t.Parallel()
	for name, s := range schemes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newRig(t, nil, "POST /hook webhook=true key-fields=id key=optional SECRETS signature="+name)
			good := signedBy(name, newSecret, signedEvent, time.Now())
			forge := func() {
				reject := func(reason string, h http.Header, body string) {
					p.requireRejected(t, reason, "POST /hook", h, strings.NewReader(body))
					p.requireRejected(t, reason, "POST /hook/", h, strings.NewReader(body))
				}
				reject("signature-missing", nil, signedEvent)
				reject("signature-missing", nil, "{}")
				reject("signature-invalid", signedBy(name, wrongSecret, signedEvent, time.Now()), signedEvent)
				reject("signature-invalid", good, signedEvent+" ")
				for header, values := range good {
					for _, lines := range [][]string{nil, {""}, {values[0], values[0]}} {
						changed := good.Clone()
						changed[header] = lines
						reject("signature-missing", changed, signedEvent)
					}
					changed := good.Clone()
					changed.Set(header, values[0][:len(values[0])*3/4])
					reject("signature-", changed, signedEvent)
				}
				if s.preamble != nil {
					reject("signature-stale", signedBy(name, newSecret, signedEvent, time.Now().Add(-time.Hour)), signedEvent)
				}
			}
			forge()
			require.Equal(t, "200 executed", p.outcome("POST /hook", good, signedEvent))
			require.Equal(t, "200 replayed", p.outcome("POST /hook", signedBy(name, oldSecret, signedEvent, time.Now()), signedEvent))
			forge()
			require.NotContains(t, p.log.String(), "whsec_")
		})
	}
}

// GitHub has no Go SDK. This is the test vector of its documentation.
func TestGitHubVector(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /hook signature=github secret-file="+secretFile(t, `"It's a Secret to Everybody"`))
	h := http.Header{"X-Hub-Signature-256": {"sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}, idemhttp.HeaderKey: {"k"}}
	require.Equal(t, "200 executed", p.outcome("POST /hook", h, "Hello, World!"))
}

func TestTimestampTolerance(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	for _, name := range []string{"stripe", "slack", "standard-webhooks"} {
		s := schemes()[name]
		for seconds, want := range map[time.Duration]*rejection{-301: stale, -300: nil, 300: nil, 301: stale} {
			_, why := s.read(signedBy(name, newSecret, "", now.Add(seconds*time.Second)), now)
			require.Equal(t, want, why, "%s %d", name, seconds)
		}
	}
}

func TestVerifiedBodySizes(t *testing.T) {
	t.Parallel()
	const limit = 200 << 10
	p := newRig(t, nil, "POST /hook signature=github SECRETS max-body=200KiB")
	for _, size := range []int{0, 1, bodyMemory, bodyMemory + 1, limit, limit + 1} {
		body := strings.Repeat("0123456", size)[:size]
		for i, reader := range []io.Reader{strings.NewReader(body), io.MultiReader(strings.NewReader(body))} { // the second has no length
			h := signedBy("github", newSecret, body, time.Now())
			h.Set(idemhttp.HeaderKey, fmt.Sprint(size, "-", i))
			if size > limit {
				p.requireRejected(t, "body-too-large", "POST /hook", h, reader)
				continue
			}
			w := p.send("POST /hook", h, reader)
			require.Equal(t, http.StatusOK, w.Code)
			require.Equal(t, body, w.Body.String())
		}
	}
}

// It is not parallel, because it measures the allocations of the process.
func TestForgedBodyIsNotHeldInMemory(t *testing.T) {
	p := newRig(t, nil, "POST /hook signature=github SECRETS")
	body := bytes.NewReader(make([]byte, defaultMaxBody))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	p.requireRejected(t, "signature-invalid", "POST /hook", signedBy("github", wrongSecret, "", time.Now()), body)
	runtime.ReadMemStats(&after)
	require.Zero(t, body.Len())
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(defaultMaxBody/4))
}

func TestRejectionsDoNotFloodTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		j := NewConfig().newRejecter(Route{Pattern: "POST /hook"}, slog.New(slog.NewTextHandler(&log, nil)))
		for range 100 {
			j.reject(httptest.NewRecorder(), new(http.Request), new(scheme).unsigned())
			time.Sleep(time.Second)
		}
		j.reject(httptest.NewRecorder(), new(http.Request), stale)
		require.Equal(t, 3, strings.Count(log.String(), "\n"))
		require.Contains(t, log.String(), `route="POST /hook" status=401 reason=signature-missing total=61`)
	})
}

func TestVerifiedRouteHasNoOtherEntrance(t *testing.T) {
	t.Parallel()
	const verified = " signature=stripe SECRETS key-fields=id scope=hooks"
	routes := []string{"POST example.com/hooks/stripe" + verified, "POST /bots/{bot}/in" + verified, "POST /all/" + verified}
	for _, more := range [][]string{nil, {"/ key=optional", "PUT /hooks/{sender} key=optional"}} {
		p := newRig(t, nil, append(append(more, "POST /all/open key=optional"), routes...)...)
		reject := func(line string, h http.Header) {
			p.requireRejected(t, "signature-", line, h, strings.NewReader(signedEvent))
		}
		for _, path := range []string{
			"/hooks/stripe/", "//hooks/stripe", "/x/../hooks/stripe", "/x/..;/hooks/stripe", "/hooks/stripe;a", "/hooks/%73tripe",
			"/hooks/%2573tripe", "/HOOKS/Stripe", "/hooks/stripe.json", "/hooks/stripe.", "/hooks/stripe%20", "/hooks/stripe%00x",
			"/hooks%2Fstripe", `/hooks\stripe`, "/a%2Fb/../Hooks/stripe", "/Bots/a%2Fb/in", "/all/../x", "/ALL/x", "/all/x/../open",
		} {
			reject("POST "+path, http.Header{idemhttp.HeaderKey: {"k"}})
		}
		for _, method := range []string{"PUT", "PATCH", "DELETE", "GET", "post"} {
			reject(method+" /hooks/stripe", nil)
		}
		reject("POST /hooks/stripe", http.Header{"Host": {"other.example"}})
		reject("POST /x", http.Header{"X-Original-Url": {"/hooks/stripe?a"}})
		reject("POST /all/open", http.Header{"X_rewrite_url": {"http://example.com/hooks/stripe"}})
		p.requireRejected(t, "signature-route", "GET /hooks/stripe?_method=POST", nil, nil)
		p.requireRejected(t, "signature-route", "GET /hooks/stripe", http.Header{"X-Http-Method-Override": {"POST"}}, nil)

		for _, line := range []string{"GET /hooks/stripe?hub.challenge=1", "POST /hooks/stripes", "POST /hooks", "POST /all/open"} {
			require.Equal(t, http.StatusOK, p.send(line, nil, nil).Code, line)
		}
		require.Equal(t, "200 executed", p.outcome("POST /hooks/stripe", signedBy("stripe", newSecret, signedEvent, time.Now()), signedEvent))
	}
}

func TestVerificationSettings(t *testing.T) {
	t.Parallel()
	const hook, shared = "POST /hook signature=stripe SECRETS ", "could claim or read its keys"
	for routes, want := range map[string]string{
		"/a signature=stripe":                           "set secret-file",
		"/a SECRETS":                                    "set signature",
		"/a signature=" + newSecret:                     "use one of github, shopify, slack, standard-webhooks, stripe",
		"/a signature=stripe secret=" + newSecret:       "unknown setting",
		"/a signature=stripe secret-file=" + newSecret:  "give the path of a readable file",
		"/a signature=stripe secret-file=.":             "give the path of a readable file",
		"GET /a signature=github SECRETS key-fields=id": "does not cover the query",
		hook + "|/b":                                    shared,
		hook + "scope=a|/b scope=a":                     shared,
		hook + "scope=shop:a|/b scope-header=X-T":       shared,
		hook + "scope-header=X-T|/b scope=shop:a":       shared,
		hook + "scope=shops|/b scope-header=X-T":        "",
		hook + "|/b signature=GitHub SECRETS":           "",
	} {
		_, err := routesConfig(t, strings.Split(routes, "|")...)
		if want == "" {
			require.NoError(t, err, routes)
			continue
		}
		require.ErrorContains(t, err, want, routes)
		require.NotContains(t, err.Error(), "whsec_")
	}
}

func FuzzSignatureHeaders(f *testing.F) {
	var routes []string
	for name := range schemes() {
		routes = append(routes, fmt.Sprintf("POST /%s webhook=true key-fields=id key=optional SECRETS signature=%[1]s scope=%[1]s", name))
		h := signedBy(name, wrongSecret, signedEvent, time.Unix(0, 0))
		f.Add(strings.Replace(h.Get(schemes()[name].header), "t=0", "t=NOW", 1), "NOW", "msg_1", signedEvent)
	}
	f.Add("t=NOW,t=NOW,v1=,v1", "-9223372036854775808", "", "ssl_check=1&id=evt_1")
	p := newRig(f, nil, routes...)
	for name := range schemes() { // a record that a forged request could read
		require.Equal(f, "200 executed", p.outcome("POST /"+name, signedBy(name, newSecret, signedEvent, time.Now()), signedEvent))
	}
	f.Fuzz(func(t *testing.T, signature, timestamp, id, body string) {
		current := strings.NewReplacer("NOW", fmt.Sprint(time.Now().Unix())).Replace
		for name, s := range schemes() {
			h := http.Header{s.idHeader: {id}, s.timeHeader: {current(timestamp)}}
			h.Set(s.header, current(signature))
			p.requireRejected(t, "signature-", "POST /"+name, h, strings.NewReader(body))
		}
	})
}
