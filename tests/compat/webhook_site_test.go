//go:build unix

package main

import (
	"bufio"
	"cmp"
	"crypto/hmac"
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
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// hookRoute is a route of the proxy's configuration.
type hookRoute struct {
	sender, method, path string
	settings             map[string]any
}

// readWebhookGuide returns the settings of the guide's first YAML block, and the routes of each block by name.
func readWebhookGuide(t *testing.T) (settings map[string]any, blocks []map[string]hookRoute) {
	guide, err := os.ReadFile("../../docs/webhooks.md")
	require.NoError(t, err)
	for i, match := range regexp.MustCompile("(?s)```ya?ml\n(.*?)```").FindAllSubmatch(guide, -1) {
		var config struct {
			Routes   map[string]map[string]any
			Settings map[string]any `yaml:",inline"`
		}
		require.NoError(t, yaml.Unmarshal(match[1], &config))
		require.NotEmpty(t, config.Routes, "block %d has no routes", i+1)
		if i == 0 {
			settings = config.Settings
		}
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

// hookSite is a service that accepts every event, and the directory of its proxy.
type hookSite struct {
	sharedFile
	settings map[string]any

	mu     sync.Mutex
	served []string
}

func newHookSite(t *testing.T, settings map[string]any) *hookSite {
	s := &hookSite{sharedFile: sharedFile{t, t.TempDir()}, settings: maps.Clone(settings)}
	service := httptest.NewServer(s)
	t.Cleanup(service.Close)
	s.settings["listen"], s.settings["to"] = "127.0.0.1:0", service.URL
	return s
}

func (s *hookSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := cmp.Or(hookEvents[r.UserAgent()].answer, fmt.Sprint("response ", len(s.served)))
	s.served = append(s.served, answer)
	_, err := io.WriteString(w, answer)
	assert.NoError(s, err)
}

func (s *hookSite) responses() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.served
}

// receipt is what the sender got for a delivery, and the responses that the service wrote meanwhile.
type receipt struct {
	status int
	body   string
	served []string
}

// deliver starts a proxy with the routes of the deliveries, sends them one at a time, and stops it.
func (s *hookSite) deliver(idemctl string, deliveries []delivery) (receipts []receipt) {
	proxy, stop := s.startProxy(idemctl, s.writeConfig(deliveries))
	defer stop()
	client := &http.Client{Transport: new(http.Transport), Timeout: time.Minute}
	defer client.CloseIdleConnections()
	for _, d := range deliveries {
		earlier := len(s.responses())
		response, err := client.Do(d.request(s.T, proxy))
		require.NoError(s, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(s, err)
		require.NoError(s, response.Body.Close())
		receipts = append(receipts, receipt{response.StatusCode, string(body), s.responses()[earlier:]})
	}
	return receipts
}

func (s *hookSite) writeConfig(deliveries []delivery) (file string) {
	routes := map[string]map[string]any{}
	for _, d := range deliveries {
		routes[d.route.method+" "+d.route.path] = d.route.settings
	}
	for _, route := range routes {
		if name, ok := route["secret-file"].(string); ok {
			secret := hookSecret
			if route["signature"] == "standard-webhooks" {
				secret = "whsec_" + base64.StdEncoding.EncodeToString([]byte(secret))
			}
			require.NoError(s, os.WriteFile(filepath.Join(s.dir, name), []byte(secret), 0o600))
		}
	}
	s.settings["routes"] = routes
	text, err := yaml.Marshal(s.settings)
	require.NoError(s, err)
	file = filepath.Join(s.dir, "webhooks.yaml")
	require.NoError(s, os.WriteFile(file, text, 0o600))
	return file
}

func (s *hookSite) startProxy(idemctl, config string) (url string, stop func()) {
	cmd := s.command(idemctl, "proxy", "--config", config)
	cmd.Env = []string{"HOME=" + s.dir} // the configuration names the store
	stderr, err := cmd.StderrPipe()
	require.NoError(s, err)
	require.NoError(s, cmd.Start())

	var log strings.Builder
	var reading sync.WaitGroup
	listening, address := make(chan string, 1), regexp.MustCompile(`listening on (http://[\d.:]+)`)
	reading.Go(func() {
		defer close(listening)
		for lines := bufio.NewScanner(io.TeeReader(stderr, &log)); lines.Scan(); {
			if match := address.FindStringSubmatch(lines.Text()); match != nil {
				listening <- match[1]
			}
		}
	})
	stop = func() {
		assert.NoError(s, cmd.Process.Signal(syscall.SIGTERM))
		reading.Wait()
		assert.NoError(s, cmd.Wait(), log.String())
	}
	select {
	case url = <-listening:
	case <-time.After(time.Minute):
	}
	if url == "" {
		stop()
		s.Fatalf("the proxy did not report its address:\n%s", &log)
	}
	return url, stop
}
