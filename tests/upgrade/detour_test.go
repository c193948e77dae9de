package upgrade_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// Older detours do not record overrides. They answer a request that is still a detour, but not a
// direct one, whose id a forgery with an override would occupy.
func TestReleasedDetourAfterAChange(t *testing.T) {
	t.Parallel()
	program := buildIdemctl(t)
	const settings = "scope: short, key-fields: id, ignore-fields: sent"
	for route, want := range map[string]idemhttp.Status{
		"POST /short: {signature: stripe, secret-file: SECRET, " + settings + "}": idemhttp.StatusReplayed,
		"POST /short/{$}: {webhook: true, " + settings + "}":                      idemhttp.StatusExecuted,
	} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			c, r := idemctl{program, stored.Unpack(t, "testdata/2157fa0/closed.db")}, &stored.Run{T: t}
			req, w := httptest.NewRequest(http.MethodPost, "http://shop.test/short/", strings.NewReader(webhookEvent)), httptest.NewRecorder()
			req.Header.Set("Content-Type", "application/json")
			signed(r, c.configuredProxy(r, "\n  "+route+"\n")).ServeHTTP(w, req)
			require.Equal(t, string(want), w.Header().Get(idemhttp.HeaderStatus), w.Body.String())
		})
	}
}
