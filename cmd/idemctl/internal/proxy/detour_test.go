package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// strictService has one handler that checks a signature, and answers everything else with 200.
func strictService(w http.ResponseWriter, r *http.Request) {
	overridden := r.Header.Get("X-Other-Handler") != "" // stands for the framework's reading of an override
	switch {
	case overridden, r.Method != http.MethodPost, r.RequestURI != "/hooks/slack", r.Host != "example.com", r.Header.Get("Upgrade") != "":
		_, _ = io.WriteString(w, "catch-all")
	case r.Header.Get("Signed") == "":
		w.WriteHeader(http.StatusUnauthorized)
	default:
		_, _ = io.WriteString(w, "handled")
	}
}

func TestForgedRequestDoesNotOccupyAnEvent(t *testing.T) {
	t.Parallel()
	const post = "POST /hooks/slack"
	override := func(name, value string) http.Header { return http.Header{name: {value}, "X-Other-Handler": {"1"}} }
	for _, tt := range []struct {
		line        string
		header      http.Header
		webhookOnly bool
	}{
		{line: "POST /hooks/x/../slack"},
		{line: "POST /hooks/%2e/slack"},
		{line: "POST //hooks/slack"},
		{line: "POST /hooks/%73lack"},
		{line: post + ";a"},
		{line: post + "/"},
		{line: post + "?_method=DELETE"},
		{line: post + "?a=b&%5Fmethod=put"},
		{line: post, header: override("X-Http-Method-Override", "GET")},
		{line: post, header: override("X_http_method", "PUT")},
		{line: post, header: override("X-Method-Override", "PUT")},
		{line: post, header: override("X-Original-Url", "/health")},
		{line: post, header: override("X-Rewrite-Url", "/health")},
		{line: post, header: http.Header{"Host": {"EXAMPLE.com."}}},
		{line: post, header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}, webhookOnly: true},
		{line: "PATCH /hooks/slack", webhookOnly: true},
	} {
		for _, webhook := range []string{"true", "false"} {
			if tt.webhookOnly && webhook == "false" {
				continue
			}
			p := newRig(t, strictService, "example.com/hooks/slack key-fields=id webhook="+webhook)
			p.outcome(tt.line, tt.header, signedEvent)
			require.EqualValues(t, 1, p.forwarded.Load(), "%v", tt)
			genuine := p.send(post, http.Header{"Signed": {"1"}}, strings.NewReader(signedEvent))
			require.Equal(t, "handled", genuine.Body.String(), "%v", tt)
			p.outcome(tt.line, tt.header, signedEvent)
			require.EqualValues(t, 2, p.forwarded.Load(), "a copy of a handled event is not forwarded: %v", tt)
		}
	}
}

func TestSenderMayAlwaysTakeADetour(t *testing.T) {
	t.Parallel()
	p := newRig(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, r.RequestURI+string(body))
	}, "POST /hook webhook=true key-fields=id key=optional")
	require.Equal(t, "200 executed", p.outcome("POST /hook/", nil, signedEvent))
	require.Equal(t, "200 replayed", p.outcome("POST /hook/", nil, signedEvent))
	require.Equal(t, "/hook/"+signedEvent, p.send("POST /hook/", nil, strings.NewReader(signedEvent)).Body.String())
	require.EqualValues(t, 1, p.forwarded.Load())
	_, err := p.guard.Store().Get(t.Context(), idem.Key{Scope: "detour:shop", ID: "evt_1"})
	require.NoError(t, err)

	require.Equal(t, "200 ignored", p.outcome("POST /hook/", nil, "{}"))
	require.EqualValues(t, 1, p.guard.Counters().Unprotected)
}

// Releases stored a detour in the route's own scope, as a route with that spelling does.
func TestDetourReplaysFromTheRoutesScope(t *testing.T) {
	t.Parallel()
	s, g := newService(t), newGuard(t)
	for _, pattern := range []string{"POST /hook/{$}", "POST /hook"} {
		require.Equal(t, http.StatusOK, ask(t, newFront(t, s, g, pattern+" webhook=true"), "POST", "/hook/", "k").StatusCode)
	}
	require.Len(t, s.seen(), 1)
}

func TestOrdinaryRequestsAreDirect(t *testing.T) {
	t.Parallel()
	for target, header := range map[string]http.Header{
		"/%E6%94%AF/a%40b?token=1": {"X-Original-Url": {"/%E6%94%AF/a%40b?token=1"}, "X-Http-Method-Override": {"post"}},
		"/%e6%94%af/a":             {"X-Original-Url": {"https://example.com/%e6%94%af/a"}},
	} {
		p := newRig(t, nil, "POST /支/{bot} webhook=true key-fields=id")
		require.Equal(t, "200 executed", p.outcome("POST "+target, header, signedEvent))
		_, err := p.guard.Store().Get(t.Context(), idem.Key{Scope: "shop", ID: "evt_1"})
		require.NoError(t, err, target)
	}
}

func TestDetourInTheLongestScope(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /hook key-fields=id scope="+strings.Repeat("s", idem.MaxScopeBytes))
	require.Equal(t, "200 executed", p.outcome("POST /hook/", nil, signedEvent))
	require.Equal(t, "200 replayed", p.outcome("POST /hook/", nil, signedEvent))
}

func TestKeyHeaderNamedInConnectionIsForwarded(t *testing.T) {
	t.Parallel()
	p := newRig(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Header.Get("X-Id")) }, "/hook webhook=true key-header=X-Id")
	require.Equal(t, "7", p.send("POST /hook", http.Header{"X-Id": {"7"}, "Connection": {"x-id"}}, nil).Body.String())
}

func TestWebhookInASharedScopeIsReported(t *testing.T) {
	t.Parallel()
	c, err := routesConfig(t, "/orders", "/shared webhook=true", "/apart webhook=true scope=apart")
	require.NoError(t, err)
	require.Equal(t, []string{"route /shared: a request to route /orders can occupy the id of an event: give each a separate scope"}, c.Warnings())
}
