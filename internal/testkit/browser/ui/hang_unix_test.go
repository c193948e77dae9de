//go:build unix

package ui

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
)

func (w workshop) pagesReportAHangingService(t *testing.T) {
	service := w.serve(t)
	_, err := service.call(t, "7", nil)
	require.NoError(t, err)
	api := admin.New(service.guard, admin.Config{})
	var answering sync.RWMutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answering.RLock()
		handler := api
		answering.RUnlock()
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { require.NoError(t, api.Close()); server.Close() })
	w.addr = server.URL
	b := w.signIn(t, "--allow-writes")
	b.excused = []string{"status of 503"}
	reports := func(text string, act func()) {
		answering.Lock()
		defer answering.Unlock()
		began := time.Now()
		act()
		b.waitForText(t, text)
		require.Less(t, time.Since(began), 5*time.Second, text)
	}
	for _, page := range []string{"records", "", "events"} {
		reports("The store does not answer", func() { b.open(t, page) })
	}
	b.open(t, "remove?key=order/7")
	reports("Nothing was changed", func() { b.press(t, "button.main") })
	b.open(t, "records")
	require.Equal(t, []string{"order/7"}, b.keys(t))

	b.open(t, "events")
	b.waitForStatus(t, "Live")
	reports("Not connected: the service does not answer", func() {})
	b.waitForStatus(t, "Live")
}
