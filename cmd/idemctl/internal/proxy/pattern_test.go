package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func routeFile(pattern string) (*Config, error) {
	c, err := Parse("proxy.yaml", strings.NewReader(fmt.Sprintf("to: http://127.0.0.1:1\n<<: {scope: shop, credentials: usual}\nroutes:\n  %q: {}\n", pattern)))
	if err != nil {
		return nil, err
	}
	return c, c.Validate()
}

func TestRouteSpellings(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ path, matches, misses string }{
		{"/orders/:id/pay", "/orders/7/pay", "/orders/7/8/pay"},
		{"/a/:id/b/:id/{id}", "/a/1/b/2/3", "/a/1/b/2"},
		{"/orders/:id(.:format)", "/orders/7.json", "/orders"},
		{"/orders/<id>/pay", "/orders/7/pay", "/orders/7"},
		{"/orders/<int:order_id>", "/orders/7", "/orders/7/pay"},
		{"/orders/*", "/orders/7/pay", "/ordersx"},
		{"/orders/**", "/orders/7/pay", "/"},
		{"/files/*path", "/files/a/b", "/a"},
		{"/files/<path:name>", "/files/a/b", "/a"},
		{"/v1/items:batch", "/v1/items:batch", "/v1/items:purge"},
		{"/odata/Products(1)/$ref", "/odata/Products(1)/$ref", "/odata/Products(2)/$ref"},
		{"/a/%3Aid/%2A", "/a/:id/*", "/a/7/8"},
		{"/a/{$}", "/a/", "/a/b"},
	} {
		t.Run(tt.path, func(t *testing.T) {
			s := newService(t)
			flags := configure(t, "to "+s.URL, "scope shop", "route POST "+tt.path)
			file, err := routeFile(tt.path)
			require.NoError(t, err)
			file.To = flags.To
			for _, c := range []*Config{flags, file} {
				g, before := newGuard(t), len(s.seen())
				base := serve(t, g, c)
				for _, target := range []string{tt.matches, tt.matches, tt.misses} {
					ask(t, base, "POST", target, "k")
				}
				require.Equal(t, []string{"POST " + tt.matches, "POST " + tt.misses}, s.seen()[before:])
				require.EqualValues(t, 1, g.Counters().Unprotected)
			}
		})
	}
}

func TestUnclearRoutesAreRejected(t *testing.T) {
	t.Parallel()
	for hint, patterns := range map[string][]string{
		"/orders/{id}/pay": {
			"/a/*/b", "/a*", "/a/*.json", "/a/:id?", `/a/:id(\d+)`, "/a/:from-:to", "/a.:ext", "/a(/:id)", "/a/<path:p>/b",
			"/a/<custom:id>", "/a/[id]", "/a/[0-9]+", "/a/.+", "/a$", "/a?b=c", "/a,/b", "/a/{id:[0-9]+}", "/a/{id}:cancel",
		},
		"/pay.json":     {"POST /orders/:id/pay(.:format)"},
		"write /a/b":    {"/a//b", "/a/./b"},
		"is not a host": {"POST/a", "POST:/a", "POST PUT /a", "POST https://shop.example/a", "shop.example:8080/a", "*.example/a", "^/a"},
		"":              {"/a POST", "/a /b"}, // flags and files word these differently
	} {
		for _, pattern := range patterns {
			require.ErrorContains(t, NewConfig().AddRoute("--route", pattern, ""), hint, pattern)
			_, err := routeFile(pattern)
			require.ErrorContains(t, err, hint, pattern)
		}
	}
	_, err := routeFile("POST /a policy=payments")
	require.ErrorContains(t, err, "{policy: payments}")
}
