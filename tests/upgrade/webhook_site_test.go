package upgrade_test

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

// hookRoute is a route of the proxy's configuration.
type hookRoute struct {
	sender, method, path string
	settings             map[string]any
}

// readWebhookGuide returns the settings of the guide's YAML blocks, and the routes of each block by name.
func readWebhookGuide(t *testing.T) (settings map[string]any, blocks []map[string]hookRoute) {
	guide, err := os.ReadFile(root + "/docs/webhooks.md")
	require.NoError(t, err)
	settings = map[string]any{}
	for i, match := range regexp.MustCompile("(?s)```ya?ml\n(.*?)```").FindAllSubmatch(guide, -1) {
		var config struct {
			Routes   map[string]map[string]any
			Settings map[string]any `yaml:",inline"`
		}
		require.NoError(t, yaml.Unmarshal(match[1], &config))
		require.NotEmpty(t, config.Routes, "block %d has no routes", i+1)
		maps.Copy(settings, config.Settings)
		block := map[string]hookRoute{}
		for pattern, values := range config.Routes {
			route := hookRoute{sender: fmt.Sprint(values["scope"]), settings: values}
			route.method, route.path, _ = strings.Cut(pattern, " ")
			name := route.sender
			if values["signature"] != nil {
				name = "signed-" + name
			}
			require.NotContains(t, block, name, "two routes share a scope")
			block[name] = route
		}
		blocks = append(blocks, block)
	}
	return settings, blocks
}

// recordedRoutes returns the guide's routes, with the key under which the batches were recorded.
func recordedRoutes(t *testing.T) []map[string]hookRoute {
	_, blocks := readWebhookGuide(t)
	for _, block := range blocks {
		if route, ok := block["batch"]; ok {
			route.settings["key-fields"] = "body:sha256"
		}
	}
	return blocks
}

// prepend adds fields to a setting that is a list, a single value or absent.
func (r hookRoute) prepend(setting string, fields []string) {
	if len(fields) == 0 {
		return
	}
	var list []any
	for _, field := range fields {
		list = append(list, field)
	}
	switch old := r.settings[setting].(type) {
	case []any:
		list = append(list, old...)
	case string:
		list = append(list, old)
	}
	r.settings[setting] = list
}

// hookEvents has an event of each sender, with # for its id, and the answer if the sender requires one. The default media type is JSON.
var hookEvents = map[string]struct{ media, idHeader, query, body, answer string }{
	"stripe": {body: `{"id":"evt_#","type":"charge.succeeded"}`},
	"slack":  {body: `{"event_id":"Ev#","type":"event_callback"}`},
	"alipay": {media: "application/x-www-form-urlencoded", body: "notify_id=#&notify_time=1&sign=s&total_amount=5", answer: "success"},
	"wechat-v2": {
		media:  "text/xml",
		body:   "<xml><transaction_id>#</transaction_id><out_trade_no>7</out_trade_no><total_fee>5</total_fee></xml>",
		answer: "<xml><return_code>SUCCESS</return_code></xml>",
	},
	"wechat-v3": {body: `{"id":"#","event_type":"TRANSACTION.SUCCESS"}`},
	"github":    {idHeader: "X-GitHub-Delivery", body: `{"action":"opened","number":#}`},
	"shopify":   {idHeader: "X-Shopify-Webhook-Id", body: `{"id":#}`},
	"standard":  {idHeader: "Webhook-Id", body: `{"type":"order.paid"}`},
	"callback":  {query: "order=#&status=paid&attempts=1&sign=s&"},
	"whatsapp":  {body: `{"entry":[{"changes":[{"value":{"messages":[{"id":"wamid.#"}]}}]}]}`},
	"wechat": {
		media: "text/xml",
		body:  "<xml><FromUserName>ann</FromUserName><CreateTime>1</CreateTime><MsgType>text</MsgType><MsgId>#</MsgId></xml>",
	},
	"telegram": {body: `{"update_id":#}`},
	"batch":    {body: `{"events":[{"id":#}]}`},
	"alertmanager": {
		body: `{"receiver":"tickets","groupKey":"disk","truncatedAlerts":0,` +
			`"alerts":[{"fingerprint":"#","startsAt":"2027-01-05T01:00:00Z","status":"firing"}]}`,
	},
}

// delivery is a request, and the route that the proxy has when it arrives.
type delivery struct {
	route                         hookRoute
	id, host, path, query, tenant string
}

func (r hookRoute) delivery(id string) delivery {
	path := strings.NewReplacer("{", "", "}", "").Replace(r.path)
	return delivery{route: r, id: id, host: "a.example", path: path, query: "tenant=a", tenant: "a"}
}

func (d delivery) request(t *testing.T, proxy string) *http.Request {
	event, ok := hookEvents[d.route.sender]
	require.True(t, ok, "add %s to hookEvents", d.route.sender)
	query, body := strings.ReplaceAll(event.query, "#", d.id)+d.query, strings.ReplaceAll(event.body, "#", d.id)
	r, err := http.NewRequestWithContext(t.Context(), d.route.method, proxy+d.path+"?"+query, strings.NewReader(body))
	require.NoError(t, err)
	r.Host = d.host
	r.Header.Set("User-Agent", d.route.sender)
	r.Header.Set("X-Tenant", d.tenant)
	if body != "" {
		r.Header.Set("Content-Type", cmp.Or(event.media, "application/json"))
	}
	if event.idHeader != "" {
		r.Header.Set(event.idHeader, d.id)
	}
	d.sign(r.Header, body)
	return r
}

const hookSecret = "whsec_0123456789abcdef0123456789abcdef"

func (d delivery) sign(h http.Header, body string) {
	mac := func(prefix string) []byte {
		sum := hmac.New(sha256.New, []byte(hookSecret))
		sum.Write([]byte(prefix + body))
		return sum.Sum(nil)
	}
	switch now := fmt.Sprint(time.Now().Unix()); d.route.settings["signature"] {
	case "stripe":
		h.Set("Stripe-Signature", fmt.Sprintf("t=%s,v1=%x", now, mac(now+".")))
	case "slack":
		h.Set("X-Slack-Request-Timestamp", now)
		h.Set("X-Slack-Signature", fmt.Sprintf("v0=%x", mac("v0:"+now+":")))
	case "github":
		h.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac("")))
	case "shopify":
		h.Set("X-Shopify-Hmac-Sha256", base64.StdEncoding.EncodeToString(mac("")))
	case "standard-webhooks":
		h.Set("Webhook-Timestamp", now)
		h.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac(d.id+"."+now+".")))
	}
}

// hookSite is a service that accepts every event, and the proxy in front of it.
type hookSite struct {
	*testing.T
	proxy    idemctl
	settings map[string]any
	served   chan string // the responses to the current delivery
}

func newHookSite(t *testing.T, proxy idemctl, settings map[string]any) *hookSite {
	s := &hookSite{T: t, proxy: proxy, settings: maps.Clone(settings), served: make(chan string, 100)}
	service := httptest.NewServer(s)
	t.Cleanup(service.Close)
	s.settings["listen"], s.settings["to"], s.settings["db"] = "127.0.0.1:0", service.URL, proxy.db
	return s
}

func (s *hookSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := cmp.Or(hookEvents[r.UserAgent()].answer, rand.Text())
	s.served <- answer
	_, err := io.WriteString(w, answer)
	assert.NoError(s, err)
}

// receipt is what the sender got for a delivery, and the responses that the service wrote meanwhile.
type receipt struct {
	status int
	body   string
	served []string
}

// deliver starts the proxy with the picked deliveries' routes, sends them in turn, and stops it.
func (s *hookSite) deliver(cells []redelivery, pick func(redelivery) delivery) (receipts []receipt) {
	routes := map[string]map[string]any{}
	for _, c := range cells {
		r := pick(c).route
		routes[r.method+" "+r.path] = r.settings
	}
	proxy, stop := s.startProxy(s.writeConfig(routes))
	defer stop()
	client := &http.Client{Transport: new(http.Transport), Timeout: time.Minute}
	defer client.CloseIdleConnections()
	for _, c := range cells {
		response, err := client.Do(pick(c).request(s.T, proxy))
		require.NoError(s, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(s, err)
		require.NoError(s, response.Body.Close())
		got := receipt{status: response.StatusCode, body: string(body)}
		for len(s.served) > 0 {
			got.served = append(got.served, <-s.served)
		}
		receipts = append(receipts, got)
	}
	return receipts
}

func (s *hookSite) writeConfig(routes map[string]map[string]any) (file string) {
	dir := s.TempDir()
	for _, route := range routes {
		if name, ok := route["secret-file"].(string); ok {
			secret := hookSecret
			if route["signature"] == "standard-webhooks" {
				secret = "whsec_" + base64.StdEncoding.EncodeToString([]byte(secret))
			}
			require.NoError(s, os.WriteFile(filepath.Join(dir, name), []byte(secret), 0o600))
		}
	}
	s.settings["routes"] = routes
	text, err := yaml.Marshal(s.settings)
	require.NoError(s, err)
	file = filepath.Join(dir, "webhooks.yaml")
	require.NoError(s, os.WriteFile(file, text, 0o600))
	return file
}

func (s *hookSite) startProxy(config string) (url string, stop func()) {
	cmd := s.proxy.command("proxy", "--config", config)
	cmd.Dir = filepath.Dir(config)
	stderr, err := cmd.StderrPipe()
	require.NoError(s, err)
	require.NoError(s, cmd.Start())
	host := listenAddress(s.T, stderr)
	if host == "" {
		s.Fatalf("the proxy did not start: %v", cmd.Wait())
	}
	var log []byte
	var reading sync.WaitGroup
	reading.Go(func() { log, _ = io.ReadAll(stderr) })
	return "http://" + host, func() {
		assert.NoError(s, cmd.Process.Signal(os.Interrupt))
		reading.Wait()
		assert.NoError(s, cmd.Wait(), "%s", log)
	}
}
