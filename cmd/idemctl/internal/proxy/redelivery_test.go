package proxy

import (
	"cmp"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// restart replaces the routes, which have " + " between them, and keeps the store and the service.
func (p *rig) restart(t *testing.T, routes string) {
	t.Helper()
	c, err := routesConfig(t, strings.Split(routes, " + ")...)
	require.NoError(t, err)
	require.NoError(t, c.Set("to", p.upstream))
	p.Handler, err = NewHandler(p.guard, c, slog.New(slog.NewTextHandler(&p.log, nil)))
	require.NoError(t, err)
}

const paidEvent = `{"id":"evt_1","type":"paid","sent":1}`

// delivery is one request of a sender, and the routes that the proxy has at that time.
type delivery struct {
	routes, target string
	body           string            // "" means paidEvent
	sender, secret string            // "" means stripe and newSecret
	age            time.Duration     // of the signature
	header         map[string]string // is added
	respell        [2]string         // replaces a part of each header's name
}

func (p *rig) deliver(t *testing.T, d delivery) string {
	t.Helper()
	p.restart(t, d.routes)
	body := cmp.Or(d.body, paidEvent)
	h := signedBy(cmp.Or(d.sender, "stripe"), cmp.Or(d.secret, newSecret), body, time.Now().Add(-d.age))
	h.Set("Content-Type", "application/json")
	h.Set("X-Shopify-Webhook-Id", "w1")
	for name, value := range d.header {
		h.Set(name, value)
	}
	sent := http.Header{}
	for name, lines := range h {
		sent[strings.Replace(name, d.respell[0], d.respell[1], 1)] = lines
	}
	return p.outcome("POST "+d.target, sent, body)
}

const (
	unverifiedHook = " webhook=true key-fields=id"
	verifiedHook   = " signature=stripe SECRETS key-fields=id"
)

// requireHandledOnce checks that the second delivery replays the first, and that the first still does afterwards.
func requireHandledOnce(t *testing.T, first, second delivery) {
	t.Helper()
	p := newRig(t, nil, "/unused")
	require.Equal(t, "200 executed", p.deliver(t, first))
	for _, d := range []delivery{second, second, first} {
		require.Equal(t, "200 replayed", p.deliver(t, d), "%+v\n%s", d, &p.log)
	}
	require.EqualValues(t, 1, p.forwarded.Load())
}

// Each change is made on a route with and without signature. HOOK stands for the settings that differ.
func TestEventStaysHandledAfterAChange(t *testing.T) {
	t.Parallel()
	at := func(routes, target string) delivery { return delivery{routes: routes, target: target} }
	with := func(d delivery, name, value string) delivery { d.header = map[string]string{name: value}; return d }
	plain, slash := at("POST /h HOOK", "/h"), at("POST /h HOOK", "/h/")
	const later = `{"id":"evt_1","type":"paid","sent":2}`
	for name, pair := range map[string][2]delivery{
		"route gains the slash":      {slash, at("POST /h/{$} HOOK", "/h/")},
		"route becomes a subtree":    {slash, at("POST /h/ HOOK", "/h/")},
		"route loses the slash":      {at("POST /h/{$} HOOK", "/h"), plain},
		"corrected route is added":   {slash, at("POST /h HOOK + POST /h/{$} HOOK", "/h/")},
		"route is renamed":           {plain, at("POST /v2/events HOOK", "/v2/events")},
		"route gains a host":         {plain, at("POST example.com/h HOOK", "/h")},
		"route gains a wildcard":     {plain, at("POST /{name} HOOK", "/h")},
		"route loses its method":     {plain, at("/h HOOK", "/h")},
		"credentials are turned off": {with(plain, "Cookie", "a=1"), with(at("POST /h HOOK credentials=none", "/h"), "Cookie", "a=2")},
		"fields are chosen":          {plain, {routes: "POST /h HOOK compare-fields=type", target: "/h", body: later}},
		"a field is ignored":         {plain, {routes: "POST /h HOOK ignore-fields=sent", target: "/h", body: later}},
		"no field is compared":       {plain, {routes: "POST /h HOOK compare-fields=none", target: "/h", body: later}},
		"fewer fields are chosen":    {at("POST /h HOOK compare-fields=type,sent", "/h"), {routes: "POST /h HOOK compare-fields=type", target: "/h", body: later}},
		"fields are not chosen":      {at("POST /h HOOK compare-fields=type", "/h"), plain},
		"route and fields change":    {slash, {routes: "POST /h/{$} HOOK ignore-fields=sent", target: "/h/", body: later}},
		"policy changes":             {plain, at("POST /h HOOK policy=payments", "/h")},

		"URL gains a slash":                 {plain, slash},
		"URL gains a slash in shared scope": {at("POST /h HOOK + POST /other HOOK", "/h"), at("POST /h HOOK + POST /other HOOK", "/h/")},
		"URL gains a slash with a wildcard": {at("POST /h/{token} HOOK", "/h/t"), at("POST /h/{token} HOOK", "/h/t/")},
		"URL gains a query":                 {plain, at("POST /h HOOK ignore-fields=query:*", "/h?source=billing")},
		"URL of a detour gains a query":     {slash, at("POST /h HOOK ignore-fields=query:*", "/h/?source=billing")},
		"host changes":                      {plain, at("POST /h HOOK ignore-fields=host:*", "http://new.example/h")},
		"host of a detour changes":          {slash, at("POST /h HOOK ignore-fields=host:*", "http://new.example/h/")},
		"gateway adds an override":          {plain, with(plain, "X-Original-Url", "/outer/h")},
		"event is signed again":             {{routes: plain.routes, target: "/h", age: time.Minute}, plain},
		"secret is rotated":                 {{routes: plain.routes, target: "/h", secret: oldSecret}, plain},
		"type gains a charset":              {plain, with(plain, "Content-Type", "application/json; charset=UTF-8")},
		"type gains a vendor":               {plain, with(plain, "Content-Type", "application/cloudevents+json")},
		"type becomes text":                 {plain, with(plain, "Content-Type", "text/plain")},
		"type becomes JSON":                 {with(plain, "Content-Type", "text/plain"), plain},
		"body is reformatted":               {plain, {routes: plain.routes, target: "/h", body: `{"sent": 1.0, "type": "paid", "id": "evt_1"}`}},
	} {
		for change, settings := range map[string][2]string{
			"unverified": {unverifiedHook, unverifiedHook}, "verified": {verifiedHook, verifiedHook},
			"signature added": {unverifiedHook, verifiedHook}, "signature removed": {verifiedHook, unverifiedHook},
		} {
			t.Run(name+"/"+change, func(t *testing.T) {
				first, second := pair[0], pair[1]
				first.routes, second.routes = strings.ReplaceAll(first.routes, " HOOK", settings[0]), strings.ReplaceAll(second.routes, " HOOK", settings[1])
				requireHandledOnce(t, first, second)
			})
		}
	}
}

func TestEventStaysHandledUnderEquivalentHeaders(t *testing.T) {
	t.Parallel()
	for sender, names := range map[string][3]string{"shopify": {"X-Shopify-", "Shopify-", "Webhook-Id"}, "standard-webhooks": {"Webhook-", "Svix-", "Id"}} {
		var all []delivery
		for _, prefix := range names[:2] {
			for _, key := range []string{" key-header=", " key-fields=header:"} {
				for _, mode := range []string{"webhook=true", "SECRETS signature=" + sender} {
					d := delivery{routes: "POST /h " + mode + key + strings.ToLower(prefix) + names[2], target: "/h", sender: sender}
					all = append(all, d)
					d.respell = [2]string{names[0], names[1]}
					all = append(all, d)
				}
			}
		}
		p, want := newRig(t, nil, "/unused"), "200 executed"
		for _, d := range all {
			require.Equal(t, want, p.deliver(t, d), "%+v", d)
			want = "200 replayed"
		}
	}
}

func TestConflictingShopifySignaturesAreRejected(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /h signature=shopify SECRETS key-fields=id")
	h := signedBy("shopify", newSecret, signedEvent, time.Now())
	h.Set("Shopify-Hmac-Sha256", h.Get("X-Shopify-Hmac-Sha256"))
	require.Equal(t, "200 executed", p.outcome("POST /h", h, signedEvent))
	h.Set("Shopify-Hmac-Sha256", "AAAA")
	p.requireRejected(t, "signature-missing", "POST /h", h, strings.NewReader(signedEvent))
}

// The id of a key with alternatives is a stored format, and records which of them had the value.
func TestEquivalentHeaderDoesNotChangeAnId(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /h webhook=true key-fields=header:Webhook-Id|header:Svix-Id")
	require.Equal(t, "200 executed", p.outcome("POST /h", http.Header{"Svix-Id": {"m"}}, signedEvent))
	_, err := p.guard.Store().Get(t.Context(), idem.Key{Scope: "shop", ID: "m%#2"})
	require.NoError(t, err)
}

// A request that may be another event, or the same event for another endpoint, must not be acknowledged.
func TestOtherEventOrEndpointIsAMismatch(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ routes, first, second, body string }{
		"routes share a scope": {"POST /a HOOK + POST /b HOOK", "/a", "/b", ""},
		"hosts share a scope":  {"POST a.example/h HOOK + POST /h HOOK", "http://a.example/h", "http://b.example/h", ""},
		"wildcard":             {"POST /h/{tenant} HOOK", "/h/a", "/h/b", ""},
		"subtree":              {"POST /h/ HOOK", "/h/a", "/h/b", ""},
		"all is compared":      {"POST /h HOOK compare-fields=all", "/h?tenant=a", "/h?tenant=b", ""},
		"query is compared":    {"POST /h HOOK compare-fields=query:tenant", "/h?tenant=a", "/h?tenant=b", ""},
		"query is chosen":      {"POST /h HOOK ignore-fields=query:try", "/h?tenant=a", "/h?tenant=b", ""},
		"query has the key":    {"POST /h webhook=true key-fields=query:id", "/h?id=1&state=a", "/h?id=1&state=b", ""},
		"no webhook":           {"POST /h key-fields=id", "/h", "/h?a=b", ""},
		"field differs":        {"POST /h HOOK", "/h", "/h", `{"id":"evt_1","type":"refunded","sent":1}`},
		"field is added":       {"POST /h HOOK ignore-fields=sent", "/h", "/h", `{"id":"evt_1","type":"paid","more":1}`},
		"odd field is added":   {"POST /h HOOK compare-fields=type,a@b", "/h", "/h", `{"id":"evt_1","type":"paid","a@b":1}`},
	} {
		for _, settings := range []string{unverifiedHook, verifiedHook} {
			p, routes := newRig(t, nil, "/unused"), strings.ReplaceAll(tt.routes, " HOOK", settings)
			require.Equal(t, "200 executed", p.deliver(t, delivery{routes: routes, target: tt.first}), name)
			require.Equal(t, "422 mismatch", p.deliver(t, delivery{routes: routes, target: tt.second, body: tt.body}), name)
		}
	}
}

func TestReplayAtAnotherURLIsLogged(t *testing.T) {
	t.Parallel()
	p, d := newRig(t, nil, "/unused"), delivery{routes: "POST /h" + verifiedHook, target: "/h?tenant=a"}
	p.deliver(t, d)
	require.Equal(t, "200 replayed", p.deliver(t, d))
	require.Empty(t, p.log.String())
	d = delivery{routes: "POST /v2" + verifiedHook, target: "/v2?tenant=a"}
	require.Equal(t, "200 replayed", p.deliver(t, d))
	require.Regexp(t, `event replayed at another URL.* parts=\[path\]`, p.log.String())
}

func TestOtherHostOrQueryIsRejectedWithAdvice(t *testing.T) {
	t.Parallel()
	for second, first := range map[string]string{"http://b.example/h": "/h", "/h?t=b": "/h", "http://b.example/h/": "/h/", "/h/?t=b": "/h/"} {
		for _, settings := range []string{unverifiedHook, verifiedHook} {
			p := newRig(t, nil, "/unused")
			require.Equal(t, "200 executed", p.deliver(t, delivery{routes: "POST /h" + unverifiedHook, target: first}))
			require.Equal(t, "422 mismatch", p.deliver(t, delivery{routes: "POST /h" + settings, target: second}), second)
			require.Regexp(t, `host:\* or query:\* to ignore-fields.*host:\* .* to key-fields`, p.log.String())
		}
	}
}

// The forgeries reach a handler that answers without checking them, or whose outcome is unknown.
func TestForgeryDoesNotOccupyAnEventAfterAChange(t *testing.T) {
	t.Parallel()
	const before = "POST /h" + unverifiedHook
	for _, forged := range []delivery{
		{target: "/h", header: map[string]string{"X-Http-Method-Override": "GET"}},
		{target: "/h/", header: map[string]string{"X-Http-Method-Override": "GET"}},
		{target: "/h/", header: map[string]string{"X-Original-Url": "/health"}},
		{target: "/h/?_method=GET"},
		{target: "/h;a"},
		{target: "//h/"},
	} {
		forged.routes = before
		for _, genuine := range []delivery{
			{routes: before, target: "/h"},
			{routes: "POST /h" + verifiedHook, target: "/h"},
			{routes: "POST /h" + verifiedHook, target: "/h/"},
			{routes: "POST /h/{$}" + unverifiedHook, target: "/h/"},
			{routes: "POST /h/{$}" + verifiedHook, target: "/h/"},
		} {
			for _, catchAll := range []int32{http.StatusOK, http.StatusGatewayTimeout} {
				var status atomic.Int32
				p := newRig(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }, "/unused")
				status.Store(catchAll)
				p.deliver(t, forged)
				status.Store(http.StatusAccepted)
				require.Equal(t, "202 executed", p.deliver(t, genuine), "%+v, then %+v", forged, genuine)
				require.Equal(t, "202 replayed", p.deliver(t, genuine))
			}
		}
	}
}

func TestInterruptedDetourStaysInterrupted(t *testing.T) {
	t.Parallel()
	p := newRig(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) }, "/unused")
	require.Equal(t, "504 interrupted", p.deliver(t, delivery{routes: "POST /h" + unverifiedHook, target: "/h/"}))
	corrected := delivery{routes: "POST /h/{$}" + verifiedHook, target: "/h/"}
	require.Equal(t, "409 interrupted", p.deliver(t, corrected))
	require.EqualValues(t, 1, p.forwarded.Load())
}

// Two proxies that share a server have different routes while they are restarted one after the other.
func TestCorrectedRouteWaitsForARunningDetour(t *testing.T) {
	t.Parallel()
	entered, finish := make(chan struct{}, 2), make(chan struct{})
	p := newRig(t, func(w http.ResponseWriter, _ *http.Request) {
		entered <- struct{}{}
		<-finish
		_, _ = io.WriteString(w, "handled")
	}, "POST /h"+unverifiedHook)
	corrected := &rig{guard: p.guard, upstream: p.upstream}
	corrected.restart(t, "POST /h/{$}"+unverifiedHook)
	outcomes := make(chan string)
	go func() { outcomes <- p.outcome("POST /h/", nil, paidEvent) }()
	<-entered
	go func() { outcomes <- corrected.outcome("POST /h/", nil, paidEvent) }()
	close(finish)
	require.ElementsMatch(t, []string{"200 executed", "200 replayed"}, []string{<-outcomes, <-outcomes})
}

// A changed URL makes the record of a detour indistinguishable from a forgery, so the log says so.
func TestDetourAdviceNamesItsLimits(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /h"+unverifiedHook)
	require.Equal(t, "200 executed", p.outcome("POST /h/", nil, paidEvent))
	require.Regexp(t, "correct the route.*run again if you change the sender's URL", p.log.String())
	_, err := p.guard.Store().Get(t.Context(), idem.Key{Scope: protocol.DetourScope("shop"), ID: "evt_1"})
	require.NoError(t, err)
	require.Equal(t, "200 executed", p.outcome("POST /h", nil, paidEvent))
}
