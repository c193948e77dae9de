package proxy

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// sender describes deliveries. $ID stands for the event's id and $N for the number of the delivery.
type sender struct {
	mediaType, body, query, idHeader string
	success                          reply
	failure                          string // a body that reports failure with status 200
	retryHours                       time.Duration
}

// reply is a response. Status 0 breaks the connection.
type reply struct {
	status int
	body   string
}

var senders = map[string]sender{
	"POST /hooks/stripe": {
		body:    `{"data": {"object": {"id": "pi_1"}}, "id": "evt_$ID", "pending_webhooks": $N, "type": "payment_intent.succeeded"}`,
		success: reply{200, `{"received":true}`}, retryHours: 30 * 24,
	},
	"POST /hooks/slack": {
		body:    `{"type":"event_callback","event_id":"Ev$ID","event_context":"c$N","event":{"text":"a\/b"}}`,
		success: reply{200, ""}, retryHours: 25,
	},
	"POST /hooks/alipay": {
		mediaType: "application/x-www-form-urlencoded; text/html; charset=GBK",
		body:      "subject=%B2%E2%CA%D4&notify_time=2026-01-01+10%3A00%3A$N&notify_id=$ID&trade_status=TRADE_SUCCESS&sign=a%2B$N",
		success:   reply{200, "success"}, failure: "fail", retryHours: 25,
	},
	"POST /hooks/wechat-v2": {
		mediaType: "text/xml",
		body: "<xml><out_trade_no><![CDATA[7]]></out_trade_no>\n<sign>$N</sign><total_fee>1</total_fee>" +
			"<transaction_id><![CDATA[$ID]]></transaction_id></xml>",
		success: reply{200, "<xml><return_code><![CDATA[SUCCESS]]></return_code></xml>"},
		failure: "<xml><return_code>FAIL</return_code><return_msg>SUCCESS</return_msg></xml>", retryHours: 25,
	},
	"POST /hooks/wechat-v3": {
		body:    `{"id":"EV-$ID","event_type":"TRANSACTION.SUCCESS","summary":"支付成功","resource":{"ciphertext":"c$N","nonce":"n$N"}}`,
		success: reply{204, ""}, retryHours: 25,
	},
	"POST /hooks/github":  {idHeader: "X-GitHub-Delivery", body: `{"action": "opened"}`, success: reply{202, ""}, retryHours: 72},
	"POST /hooks/shopify": {idHeader: "X-Shopify-Webhook-Id", body: `{"id": 1}`, success: reply{200, ""}, retryHours: 4},
	"GET /hooks/callback": {query: "status=$ID&order=7&attempts=$N&sign=a%2b$N", success: reply{200, "OK"}},
}

func documented(t *testing.T, page string) *Config {
	t.Helper()
	text, err := os.ReadFile("../../../../docs/" + page)
	require.NoError(t, err)
	_, example, _ := strings.Cut(string(text), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	c, err := Parse(page, strings.NewReader(example))
	require.NoError(t, err)
	require.NoError(t, c.Validate())
	return c
}

// endpoint is a scripted service behind a proxy.
type endpoint struct {
	sender
	method, url string
	deliveries  int

	mu       sync.Mutex
	next     reply
	received []string
}

func newEndpoint(t *testing.T, c *Config, pattern string) *endpoint {
	t.Helper()
	require.Contains(t, senders, pattern)
	e := &endpoint{sender: senders[pattern]}
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.received = append(e.received, r.URL.RawQuery+string(body))
		if e.next.status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(e.next.status)
		_, _ = io.WriteString(w, e.next.body)
	}))
	t.Cleanup(upstream.Close)
	require.NoError(t, c.Set("to", upstream.URL))
	method, path, _ := strings.Cut(pattern, " ")
	e.method, e.url = method, serve(t, newGuard(t), c)+path
	return e
}

// deliver sends an event, and checks that the service receives it unchanged and once, or not at all.
func (e *endpoint) deliver(t *testing.T, id string, next reply, forwarded bool) (reply, http.Header) {
	t.Helper()
	e.mu.Lock()
	e.next, e.received = next, nil
	e.mu.Unlock()
	e.deliveries++
	fill := strings.NewReplacer("$ID", id, "$N", strconv.Itoa(e.deliveries)).Replace
	r, err := http.NewRequestWithContext(t.Context(), e.method, e.url, strings.NewReader(fill(e.body)))
	require.NoError(t, err)
	r.URL.RawQuery = fill(e.query)
	if e.body != "" {
		r.Header.Set("Content-Type", cmp.Or(e.mediaType, "application/json"))
	}
	if e.idHeader != "" {
		r.Header.Set(e.idHeader, id)
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	require.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	var want []string
	if forwarded {
		want = []string{fill(e.query + e.body)}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	require.Equal(t, want, e.received, "delivery %d: %s", e.deliveries, body)
	return reply{resp.StatusCode, string(body)}, resp.Header
}

func checkSender(t *testing.T, page, pattern string) {
	t.Helper()
	e := newEndpoint(t, documented(t, page), pattern)
	replies := []reply{{400, "bad signature"}, {401, ""}, {302, ""}, {429, ""}, {500, e.success.body}, {503, ""}}
	if e.failure != "" {
		replies = append(replies, reply{200, e.failure}, reply{200, ""})
	}
	for _, next := range append(replies, e.success) {
		got, _ := e.deliver(t, "a", next, true)
		require.Equal(t, next, got)
	}
	got, header := e.deliver(t, "a", e.success, false)
	require.Equal(t, e.success, got)
	expires, err := http.ParseTime(header.Get(idemhttp.HeaderExpires))
	require.NoError(t, err)
	require.Greater(t, time.Until(expires), e.retryHours*time.Hour)

	got, _ = e.deliver(t, "b", reply{}, true)
	require.Equal(t, http.StatusBadGateway, got.status)
	got, _ = e.deliver(t, "b", e.success, false)
	require.Equal(t, http.StatusConflict, got.status)
}

func TestDocumentedWebhooks(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	require.Len(t, documented(t, "webhooks.md").Routes, len(senders))
	for pattern := range senders {
		t.Run(pattern, func(t *testing.T) { checkSender(t, "webhooks.md", pattern) })
	}
	checkSender(t, "proxy.md", "POST /hooks/github")
}

func TestSlackChallengePasses(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	e := newEndpoint(t, documented(t, "webhooks.md"), "POST /hooks/slack")
	e.body = `{"type":"url_verification","challenge":"$ID"}`
	for _, challenge := range []string{"a", "b"} {
		got, _ := e.deliver(t, challenge, reply{200, challenge}, true)
		require.Equal(t, challenge, got.body)
	}
}

// Many frameworks run a GET handler for HEAD.
func TestHeadDoesNotBypassCallback(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	e := newEndpoint(t, documented(t, "webhooks.md"), "GET /hooks/callback")
	e.method = http.MethodHead
	got, _ := e.deliver(t, "a", e.success, false)
	require.Equal(t, http.StatusMethodNotAllowed, got.status)
}

func TestWebhookWithAnotherAmount(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	e := newEndpoint(t, documented(t, "webhooks.md"), "POST /hooks/wechat-v2")
	e.body = strings.Replace(e.body, "<total_fee>", "<total_fee>$N", 1)
	e.deliver(t, "a", reply{200, e.failure}, true) // forged
	e.deliver(t, "a", e.success, true)
	got, _ := e.deliver(t, "a", e.success, false)
	require.Equal(t, http.StatusUnprocessableEntity, got.status)
}

func TestWebhookWithoutStoredBody(t *testing.T) {
	t.Parallel()
	const pattern = "POST /hooks/alipay"
	for _, settings := range []string{"max-response=1", "store-body=never", "store-body=never success-body=success"} {
		c := configure(t, "to http://service.example", "scope s", "route "+pattern+" webhook=true key-fields=notify_id compare-fields=none "+settings)
		e := newEndpoint(t, c, pattern)
		e.deliver(t, "a", e.success, true)
		got, _ := e.deliver(t, "a", e.success, false)
		require.Equal(t, http.StatusOK, got.status, settings)
	}
}

func TestWebhookSuccess(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{"success\r\n": true, "\ufeffSUCCESS": true, `"success"`: true, "unsuccessful": false} {
		require.Equal(t, want, (&webhook{body: "success"}).succeeded(200, []byte(body)), body)
	}
	for body, want := range map[string]bool{
		`{"ok":true}`: true, "\ufeff\n<xml><ok> true </ok></xml>": true, `{"ok":false}`: false, `{"a":{"ok":true}}`: false, `{"ok":`: false,
		`<?xml version="1.0" encoding="GBK"?><xml><ok>true</ok><msg>` + "\xb3\xc9</msg></xml>": true,
	} {
		assert.Equal(t, want, (&webhook{field: "ok", value: "true"}).succeeded(200, []byte(body)), body)
	}
}

func TestWebhookSettingErrors(t *testing.T) {
	t.Parallel()
	for route, want := range map[string]string{
		"/a key-fields=id key-header=X-Id":                  "add header:X-Id",
		"/a key-fields=id,":                                 "key-fields: ",
		"/a webhook=stripe":                                 "use true or false",
		"/a webhook=true free-on=400":                       "remove free-on",
		"/a success-body=ok":                                "set webhook to true",
		"/a webhook=true success-field=code":                "return_code=SUCCESS",
		"/a webhook=true success-field=a=1,b=2":             "not one field",
		"/a webhook=true success-field=a=1 success-body=ok": "remove one",
		"/a: {webhook: true, success-body: [ok, done]}":     "not a list",
		"/a webhook=true success-field=a..code=0":           "is not a field",
		"GET /a webhook=true":                               "set key-fields",
		"GET/a key-fields=query:id":                         "is not a host",
	} {
		_, err := Parse("f", strings.NewReader("routes:\n- "+route))
		require.ErrorContains(t, err, want, route)
	}
}
