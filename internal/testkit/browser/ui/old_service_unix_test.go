//go:build unix

package ui

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
)

// causeOfAnOlderService reads an outbox from a release that masks no URL, and reports no relay.
func (w workshop) causeOfAnOlderService(t *testing.T) {
	api := admin.New(w.serve(t).guard, admin.Config{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/v1/outboxes") {
			api.ServeHTTP(w, r)
			return
		}
		_, _ = io.WriteString(w, `[{"bucket": "outbox", "waiting": 1, "error": "401 from https://hooks.test/SECRET"}]`)
	}))
	t.Cleanup(func() { require.NoError(t, api.Close()); server.Close() })
	w.addr = server.URL
	b := w.signIn(t, "--hide-values")
	b.open(t, "outbox")
	require.Equal(t, "401 from https://hooks.test/…", b.text(t, "pre.error"))
}
