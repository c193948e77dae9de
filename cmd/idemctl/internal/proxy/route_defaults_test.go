package proxy

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestWebhookRetention(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	const policies = "policies: {rerun: {interrupted: rerun}, slow: {lease: 2m}, week: {retention: 7d}, day: {retention: 24h}}\n"
	for file, want := range map[string]time.Duration{
		"routes: {/a: {webhook: true}}":                   35 * day,
		"routes: {/a: {webhook: true, policy: rerun}}":    35 * day,
		"routes: {/a: {webhook: true, policy: slow}}":     35 * day,
		"routes: {/a: {webhook: true, policy: week}}":     7 * day,
		"routes: {/a: {webhook: true, policy: day}}":      day,
		"routes: {/a: {webhook: true, policy: api}}":      35 * day,
		"routes: {/a: {policy: payments}}":                3 * day,
		"routes: {/a: {webhook: true}}\npolicy: payments": 35 * day,
		"routes: {/a: {policy: rerun}}":                   day,
		"routes: {/a: {}}":                                day,
	} {
		c, g := parseValid(t, policies+file), newGuard(t)
		require.NoError(t, c.Set("to", newService(t).URL))
		send(t, http.MethodPost, serve(t, g, c)+"/a", idemhttp.HeaderKey, "k")
		rec, err := g.Store().Get(t.Context(), idem.Key{Scope: "shop", ID: "k"})
		require.NoError(t, err, file)
		require.WithinDuration(t, time.Now().Add(want), rec.ExpiresAt, time.Hour, file)
	}
}

func TestPutAndDeleteWithAKey(t *testing.T) {
	t.Parallel()
	for route, runs := range map[string]int{"": 1, "/a": 1, "POST /a": 2, "/a webhook=true": 2, "/a key-fields=id": 2} {
		for _, method := range []string{http.MethodPut, http.MethodDelete} {
			s, routes := newService(t), []string{route}
			if route == "" {
				routes = nil
			}
			base := newFront(t, s, newGuard(t), routes...)
			for range 2 {
				status, _, _ := send(t, method, base+"/a", idemhttp.HeaderKey, "k")
				require.Equal(t, http.StatusOK, status)
			}
			require.Len(t, s.seen(), runs, "%s on route %q", method, route)
		}
	}
}

func TestSettingsAreValidatedTogether(t *testing.T) {
	t.Parallel()
	_, err := routesConfig(t, "/a key-fields=body:sha256 ignore-fields=sent_at")
	require.ErrorContains(t, err, "body:sha256")
}
