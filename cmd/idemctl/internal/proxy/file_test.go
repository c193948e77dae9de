package proxy

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestParse(t *testing.T) {
	t.Parallel()
	c, err := Parse("proxy.yaml", strings.NewReader(`# the shop
listen: 0.0.0.0:9000    # everywhere
to:	"http://127.0.0.1:3000/base"
scope: shop
scope-header: X-Tenant
credentials: none
cors-origin: [https://a.example, "https://b.example"]

routes:
  POST /charges:
    policy: slow
    key: optional
  PUT /a b: {key: required}
  /orders/{id}:
  /refunds/{id}:
policies: {slow: {retention: 7d, retry-window: 3d, lease: 2m, interrupted: rerun, durability: relaxed}}`+"\r\n"))
	require.NoError(t, err)
	require.NoError(t, c.Validate())
	require.Equal(t, "0.0.0.0:9000", c.Listen)
	require.Equal(t, "http://127.0.0.1:3000/base", c.To.String())
	require.Equal(t, []string{"shop", "X-Tenant", ""}, []string{c.Scope, c.ScopeHeader, c.Policy})
	require.Equal(t, []string{"https://a.example", "https://b.example"}, c.Origins)
	require.NotNil(t, c.Credentials)
	require.Empty(t, c.Credentials)
	require.Equal(t, idem.Policy{
		Retention: 7 * 24 * time.Hour, RetryWindow: 3 * 24 * time.Hour, Lease: 2 * time.Minute, OnInterrupted: idem.Rerun(), Durability: idem.Relaxed,
	}, c.Policies["slow"])
	require.Len(t, c.Routes[0].options, 1)
	require.Len(t, c.Routes[1].options, 1)
	c.Routes[0].options, c.Routes[1].options = nil, nil
	require.Equal(t, []Route{
		{Pattern: "POST /charges", Policy: "slow", at: place{"proxy.yaml", 10}},
		{Pattern: "PUT /a b", at: place{"proxy.yaml", 13}},
		{Pattern: "/orders/{id}", at: place{"proxy.yaml", 14}},
		{Pattern: "/refunds/{id}", at: place{"proxy.yaml", 15}},
	}, c.Routes)
}

// TestFileMeansWhatFlagsMean compares what a proxy does with settings of a route from both.
func TestFileMeansWhatFlagsMean(t *testing.T) {
	t.Parallel()
	s := newService(t)
	fromFile, err := Parse("f", strings.NewReader("to: "+s.URL+"\nscope: shop\ncredentials: usual\nroutes:\n  /a: {free-on: [400, 409], key-header: X-Id, key: optional, max-body: 0}\n"))
	require.NoError(t, err)
	fromFlags := configure(t, "to "+s.URL, "scope shop", "route /a free-on=400,409 key-header=X-Id key=optional max-body=0")
	for name, c := range map[string]*Config{"file": fromFile, "flags": fromFlags} {
		base := serve(t, newGuard(t), c)
		_, header, _ := send(t, http.MethodPost, base+"/a")
		require.Equal(t, "ignored", header.Get(idemhttp.HeaderStatus), name)
		status, _, _ := send(t, http.MethodPost, base+"/a", "X-Id", "k")
		require.Equal(t, http.StatusRequestEntityTooLarge, status, name)
	}
}

func TestParsePolicyBeginsAsAPI(t *testing.T) {
	t.Parallel()
	c, err := Parse("f", strings.NewReader("policies: {mine: {lease: 1m}, plain: }"))
	require.NoError(t, err)
	require.EqualExportedValues(t, idem.Policy{Retention: idem.API.Retention, Lease: time.Minute}, c.Policies["mine"])
	want := idem.API
	want.RetryWindow = 0
	require.Equal(t, want, c.Policies["plain"])
}

// Settings that several routes share can be written once, as YAML has it.
func TestParseAliases(t *testing.T) {
	t.Parallel()
	c, err := Parse("f", strings.NewReader(`routes:
  POST /a: &money {policy: payments, wait: 1s}
  POST /b: *money
  POST /c:
    <<: *money
    policy: orders
`))
	require.NoError(t, err)
	require.Len(t, c.Routes, 3)
	for i, policy := range []string{"payments", "payments", "orders"} {
		require.Equal(t, policy, c.Routes[i].Policy)
		require.Len(t, c.Routes[i].options, 1)
	}
}

func TestParseNamesInvisibleCharacters(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"routes:\n\t/a:\n", "\nscope:\u00a0a\ndrain: 1s\n"} {
		_, err := Parse("f", strings.NewReader(text))
		require.ErrorContains(t, err, "f:2: the line has a tab or a special space")
	}
}

func TestPolicyNameInUpperCase(t *testing.T) {
	t.Parallel()
	base := newFront(t, newService(t), newGuard(t), "/a policy=Payments")
	ask(t, base, "POST", "/a", "k")
	expires, err := http.ParseTime(ask(t, base, "POST", "/a", "k").Header.Get(idemhttp.HeaderExpires))
	require.NoError(t, err)
	require.Greater(t, time.Until(expires), idem.API.Retention)
}

func TestParseEmptyFile(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "# nothing\n", "---\n", "routes:\npolicies:\n"} {
		c, err := Parse("f", strings.NewReader(text))
		require.NoError(t, err, text)
		require.Equal(t, NewConfig(), c, text)
	}
}

func TestParseErrors(t *testing.T) {
	t.Parallel()
	policy := func(settings string) string { return "policies: {p: {" + settings + "}}" }
	route := func(settings string) string { return "routes: {/x: {" + settings + "}}" }
	tests := []struct{ name, line, want string }{
		{"setting", "rout: {POST /x: }", `unknown setting "rout": did you mean routes?`},
		{"no end", "server: {", `did not find expected node content`},
		{"setting like none of them", "server: {a: b}", `unknown setting "server": there are listen, to, scope, scope-header, credentials, cors-origin, error-format, policy, timeout, optional-key, fail-open, drain, db, lock-timeout, policies, routes`},
		{"no text", "scope: {a: b}", "scope has no value: want a string or a list of strings"},
		{"listen", "listen: 8080", `listen: "8080" is not an address: write host:port, such as 127.0.0.1:8080`},
		{"listen port", "listen: a:http", `listen: "a:http" is not an address: the port is a number up to 65535`},
		{"no value", "listen:", "listen has no value: want a string or a list of strings"},
		{"no value in quotes", `scope: ""`, "scope has no value: want a string or a list of strings"},
		{"to without scheme", "to: localhost:3000", `to: "localhost:3000" is not a URL: write one such as http://127.0.0.1:3000`},
		{"to scheme", "to: ftp://h", `to: "ftp://h" begins with ftp: only http://, https:// and h2c:// can be forwarded to`},
		{"to host", "to: http:///x", `to: "http:///x" names no host`},
		{"to query", "to: http://h/?a=b", `to: "http://h/?a=b" has a query or fragment: leave it out, each request has its own`},
		{"to user", "to: http://u:p@h", "to: the URL holds a user or password, which would not be sent: leave them out"},
		{"scope", "scope: a/b", `scope: "a/b" is not a scope: 1 to 128 letters, digits and "._:@-"`},
		{"scope header", `scope-header: X Y`, `scope-header: "X Y" is not the name of a header`},
		{"scope header host", "scope-header: host", "scope-header: host does not identify the caller: name a header that a gateway sets, such as X-Tenant"},
		{"scope header key", "scope-header: idempotency-key", "scope-header: idempotency-key does not identify the caller: name a header that a gateway sets, such as X-Tenant"},
		{"policies", "policies: slow", "policies: want lines with NAME: VALUE"},
		{"policy", "policies: {p: rerun}", "policy p: want lines with NAME: VALUE"},
		{"policy built in", "policies: {orders: {lease: 1m}}", "policy orders is built in and cannot be defined: choose another name"},
		{"policy setting", policy("retentoin: 1d"), `policy p: unknown setting "retentoin": did you mean retention?`},
		{"policy value", policy("interrupted: retry"), `policy p: interrupted: "retry" is not known: use fail or rerun`},
		{"policy duration", policy("lease: soon"), `policy p: lease: invalid duration "soon": use numbers with the units ms, s, m, h, d, w or y, such as 90s, 12h or 30d (the maximum retention is 1830d)`},
		{"policy negative", policy("lease: -1s"), `policy p: lease: invalid duration "-1s": it is negative`},
		{"policy rule", policy("retry-window: 48h"), "policy p: retention must be longer than retry-window (48h0m0s), it is 24h0m0s: a late retry would run again"},
		{"policy lease", policy("lease: 1ms"), "policy p: lease must be at least 1s, it is 1ms"},
		{"route with method alone", "routes: {POST: }", "route POST: write a path, such as POST /charges"},
		{"route pattern", `routes: {"POST /{": }`, "route POST /{: it is not a pattern: at offset 6: bad wildcard segment (must end with '}')"},
		{"route method small", "routes: {post /x: }", "route post /x: write the method in upper case, POST"},
		{"route safe", "routes: {GET /x: }", "route GET /x: GET changes nothing and always passes: leave the route out, or set key-fields for a callback"},
		{"route method unknown", "routes: {PSOT /x: }", `route PSOT /x: "PSOT" cannot be protected, only POST, PATCH, PUT, DELETE`},
		{"route setting", route("max-boddy: 1"), `route /x: unknown setting "max-boddy": did you mean max-body?`},
		{"route setting twice", route("wait: 1s, wait: 2s"), `mapping key "wait" already defined at line 2`},
		{"route size", route("max-body: 1XB"), `route /x: max-body: invalid size "1XB": use a number of bytes, or one with kB, MB, GB, KiB, MiB or GiB`},
		{"route size limit", route("max-response: 2GiB"), `route /x: max-response: 2GiB is too large: at most 1073741824 bytes`},
		{"route timeout", route("timeout: 0s"), "route /x: timeout: must be positive, it is 0s"},
		{"route policy", route("policy: payment"), `route /x: unknown policy "payment": did you mean payments?`},
		{"credentials name", "credentials: [Authorization, X Y]", `credentials: "X Y" is not the name of a header`},
		{"credentials usual and others", "credentials: [none, usual]", "credentials: usual cannot be combined with other headers: name those that identify your callers"},
		{"credentials colon", "credentials: X-Api-Key:a", `credentials: "X-Api-Key:a" is not the name of a header`},
		{"credentials cookie", `credentials: "Cookie:"`, `credentials: "Cookie:" is not the name of a header`},
		{"origin path", "cors-origin: https://a.example/", `cors-origin: "https://a.example/" is not an origin: write one as browsers send it, such as https://shop.example`},
		{"origin without scheme", "cors-origin: a.example", `cors-origin: "a.example" is not an origin: write one as browsers send it, such as https://shop.example`},
		{"origin star", "cors-origin: ['*', https://a.example]", "cors-origin: * matches all origins: omit the others"},
		{"error format", "error-format: xml", `error-format: "xml" is not known: use problem, stripe, google, jsonapi, message`},
		{"route scope", route("scope: a/b"), `route /x: scope: "a/b" is not a scope: 1 to 128 letters, digits and "._:@-"`},
		{"route status", route("free-on: 4xx"), `route /x: free-on: "4xx" is not a status: write numbers such as 400`},
		{"route status range", route("free-on: [400, 200]"), "route /x: free-on: 200 does not indicate a rejected request: it must be 400 to 599, 307 or 308"},
		{"route key header", route(`key-header: "a:b"`), `route /x: key-header: "a:b" is not the name of a header`},
		{"route stored header", route("store-headers: [X-Id, Set-Cookie]"), "route /x: store-headers: Set-Cookie cannot be stored: it may hold a secret of one client"},
		{"the old form", "listen 127.0.0.1:8080", "the file: want lines with NAME: VALUE"},
		{"twice", "{scope: a, scope: b}", `mapping key "scope" already defined at line 2`},
		{"syntax", "scope: a: b", "mapping values are not allowed in this context"},
		{"quote", `scope: "a`, "found unexpected end of stream"},
		{"NUL", "scope: a\x00", "the line is not text in UTF-8"},
		{"invalid UTF-8", "scope: \xff", "the line is not text in UTF-8"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c, err := Parse("proxy.yaml", strings.NewReader("\n"+tt.line+"\n"))
			require.Nil(t, c)
			require.EqualError(t, err, "proxy.yaml:2: "+tt.want)
		})
	}
}

// All errors are reported, in the order of their lines.
func TestParseReportsEverything(t *testing.T) {
	t.Parallel()
	_, err := Parse("f", strings.NewReader(`listen: x
routes:
  POST /a:
    policy: nope
  POST /{x}/new:
  POST /a/{y}: {policy: p, wait: soon}
  POST  /a:
policies:
  p:
    lease: 0s
    frobnicate: 1
  q:
    lease: 0s
wat:
  - x
`))
	require.EqualError(t, err, strings.Join([]string{
		`f:1: listen: "x" is not an address: write host:port, such as 127.0.0.1:8080`,
		`f:3: route POST /a: unknown policy "nope": there are api, orders, p, payments, q`,
		`f:6: route POST /a/{y}: wait: invalid duration "soon": use numbers with the units ms, s, m, h, d, w or y, such as 90s, 12h or 30d (the maximum retention is 1830d)`,
		`f:6: route POST /a/{y}: a request can match it and POST /{x}/new (f:5), and neither is more specific`,
		`f:7: route POST  /a: a request can match it and POST /a (f:3), and neither is more specific`,
		`f:11: policy p: unknown setting "frobnicate": there are retention, lease, retry-window, interrupted, durability`,
		`f:12: policy q: lease must be at least 1s, it is 0s`,
		`f:14: unknown setting "wat": there are listen, to, scope, scope-header, credentials, cors-origin, error-format, policy, timeout, optional-key, fail-open, drain, db, lock-timeout, policies, routes`,
	}, "\n"))
	require.Len(t, Errors(err), 8)
	_, err = Parse("f", strings.NewReader("scope: a/b\n---\nscope: b"))
	require.ErrorContains(t, err, "f:2: a second document begins here")
	require.Len(t, Errors(err), 2)
	for text, want := range map[string]string{
		"scope: a\nto: *b":     "f:2: unknown anchor 'b' referenced",
		"routes: &r\n  <<: *r": "f: anchor 'r' value contains itself",
	} {
		_, err = Parse("f", strings.NewReader(text))
		require.EqualError(t, err, want)
	}
}

func TestParseBounds(t *testing.T) {
	t.Parallel()
	_, err := Parse("f", strings.NewReader(strings.Repeat("#", maxFile)))
	require.NoError(t, err)
	_, err = Parse("f", strings.NewReader(strings.Repeat("#", maxFile+1)))
	require.EqualError(t, err, "f: the file is larger than 1 MiB")
	var routes strings.Builder
	for i := range maxRoutes + 1 {
		fmt.Fprintf(&routes, "  /x%d:\n", i)
	}
	_, err = Parse("f", strings.NewReader("routes:\n"+routes.String()))
	require.EqualError(t, err, "f:1002: more than 1000 routes")
}

// FuzzParse holds every error to a place, and what is accepted to be usable.
func FuzzParse(f *testing.F) {
	f.Add("listen: 127.0.0.1:1\nto: http://h\nscope: s\nroutes: {POST /a/b: {policy: payments}}\n")
	f.Add("policies:\n  p: {retention: 7d, retry-window: 3d} # x\nroutes:\n  POST /\\: &a {key: optional}\n  /b: *a\n  /c: {<<: *a}\n")
	f.Add("scope-header: X-T\nroutes:\n  /{x}/new:\n  POST /a/{y}:\n  GET /:\n")
	f.Add("route: [GET /a key-fields=query:id webhook=on success-field=code=0, {/b: {compare-fields: none}}]\ndrain: 1s\n")
	line := regexp.MustCompile(`^f:([0-9]+:)? `)
	f.Fuzz(func(t *testing.T, text string) {
		c, err := Parse("f", strings.NewReader(text))
		if err != nil {
			require.Nil(t, c)
			for _, err := range Errors(err) {
				require.Regexp(t, line, err.Error())
			}
			return
		}
		require.Empty(t, c.checkRoutes())
		for _, p := range c.Policies {
			require.NoError(t, p.Validate())
		}
	})
}

// The example in the manual is right.
func TestManualExample(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "docs", "proxy.md"))
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(page), "```yaml\n")
	require.True(t, found, "docs/proxy.md has no example")
	example, _, _ := strings.Cut(rest, "```")
	c, err := Parse("docs/proxy.md", strings.NewReader(example))
	require.NoError(t, err)
	require.NoError(t, c.Validate())
	require.NotEmpty(t, c.Routes)
}
