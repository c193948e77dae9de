package proxy

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

func TestRouteOverridesClientIdentity(t *testing.T) {
	t.Parallel()
	const rejected, mismatch = "400", "422"
	tests := []struct {
		name, global, route string
		first, second       []string
		overridden, other   string // the second answer on the route, and on one without settings
	}{
		{"credentials off", "policy api", "credentials=none", []string{"Authorization", "a"}, []string{"Authorization", "b"}, "replayed", mismatch},
		{"credentials on", "credentials none", "credentials=X-A,X-B", []string{"X-B", "a"}, []string{"X-B", "b"}, mismatch, "replayed"},
		{"tenant on", "policy api", "scope-header=X-Shop", []string{"X-Shop", "a"}, []string{"X-Shop", "b"}, "executed", "replayed"},
		{"tenant off", "scope-header X-Tenant", "scope-header=none", nil, nil, "replayed", rejected},
		{
			"a tenant replaces the usual credentials", "policy api", "scope-header=X-Shop",
			[]string{"X-Shop", "a", "Cookie", "a"}, []string{"X-Shop", "a", "Cookie", "b"}, "replayed", mismatch,
		},
		{
			"without a tenant the usual credentials apply", "scope-header X-Tenant", "scope-header=none",
			[]string{"X-Tenant", "a", "Cookie", "a"}, []string{"X-Tenant", "a", "Cookie", "b"}, mismatch, "replayed",
		},
		{
			"another tenant header", "scope-header X-Tenant", "scope-header=X-Shop scope=shops",
			[]string{"X-Tenant", "a", "X-Shop", "a"}, []string{"X-Tenant", "b", "X-Shop", "a"}, "replayed", "executed",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			base := serveConfig(t, newGuard(t), "to "+newService(t).URL, "scope s", tt.global, "route POST /a "+tt.route, "route POST /b")
			for path, want := range map[string]string{"/a": tt.overridden, "/b": tt.other} {
				send(t, http.MethodPost, base+path, append(tt.first, "Idempotency-Key", path)...)
				status, header, _ := send(t, http.MethodPost, base+path, append(tt.second, "Idempotency-Key", path)...)
				got := map[int]string{http.StatusBadRequest: rejected, http.StatusUnprocessableEntity: mismatch}[status]
				if got == "" {
					got = header.Get(idemhttp.HeaderStatus)
				}
				require.Equal(t, want, got, "%s: status %d", path, status)
			}
		})
	}
}

func TestRouteScopeValidation(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("s", 89)
	for file, want := range map[string]string{
		"routes: {/a: {scope-header: X-A}}":                                        "",
		"routes: {/a: {scope-header: X-A}, /b: {scope-header: x-a}}":               "",
		"routes: {/a: {scope-header: X-A}, /b: {}}":                                "no scope specified",
		"scope-header: X-A\nroutes: {/a: {scope-header: none, scope: s}}":          "",
		"scope-header: X-A\nroutes: {/a: {scope-header: none}}":                    "f:3: route /a: scope-header none leaves the route without a scope",
		"scope-header: X-A\nroutes: {/a: {scope-header: X-B}, /b: {}}":             "equal values of X-B and of X-A (route /b) would share their keys",
		"scope: " + long + "\nroutes: {/a: {scope-header: X-A}}":                   "at most 88",
		"scope: s\nroutes: {/a: {scope-header: Host}}":                             "does not identify the caller",
		"scope: s\nroutes: {/a: {credentials: [X-A, 'Cookie:sid']}}":               "",
		"scope: s\nroutes: {/a: {credentials: [none, Authorization]}}":             "",
		"scope: s\nroutes: ['POST /a scope-header=X-A credentials=Authorization']": "",
	} {
		c, err := Parse("f", strings.NewReader("<<: {to: 'http://127.0.0.1:3000', credentials: none}\n"+file))
		if err == nil {
			err = c.Validate()
		}
		if want == "" {
			require.NoError(t, err, file)
		} else {
			require.ErrorContains(t, err, want, file)
		}
	}
}
