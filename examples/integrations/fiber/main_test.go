package main

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/gofiber/fiber/v3"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/integrations/internal/client"
)

// listen serves app until the test ends, and returns its URL.
func listen(t *testing.T, app *fiber.App) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- app.Listener(listener, fiber.ListenConfig{DisableStartupMessage: true}) }()
	t.Cleanup(func() {
		require.NoError(t, app.Shutdown())
		require.NoError(t, <-ended)
	})
	return "http://" + listener.Addr().String()
}

// start serves the app, and returns its address and a function that places an order there.
func start(t *testing.T, guard *idem.Guard) (url string, place func(token, key, body string) string) {
	t.Helper()
	app, err := newApp(guard)
	require.NoError(t, err)
	url = listen(t, app)
	return url, func(token, key, body string) string {
		return client.Post(t, url+"/orders", body, "Authorization", "Bearer "+token, "Idempotency-Key", key)
	}
}

func TestRepeat(t *testing.T) {
	guard, err := idem.Open(filepath.Join(t.TempDir(), "orders.db"))
	require.NoError(t, err)
	defer guard.Close()
	url, place := start(t, guard)

	first := place("acme-token", "try-1", `{"item":"book"}`)
	require.Contains(t, first, `{"item":"book","order":1}`)
	require.Equal(t, first, place("acme-token", "try-1", `{"item":"book"}`))
	require.Contains(t, place("acme-token", "try-2", `{"item":"book"}`), `"order":2`, "the repeat has placed none")
	require.Contains(t, place("globex-token", "try-1", `{"item":"pen"}`), `"order":3`, "clients do not get the responses of others")
	require.Contains(t, place("nobody", "try-1", `{"item":"book"}`), "401 Unauthorized")

	refused := place("acme-token", "try-3", `{}`)
	require.Contains(t, refused, "400 Bad Request")
	require.Equal(t, refused, place("acme-token", "try-3", `{}`))
	client.Documented(t, url, `{"item":"book","order":1}`)
}

// TestKeysAreKept, while Fiber uses the memory of their requests again: otherwise some orders would get the response of others.
func TestKeysAreKept(t *testing.T) {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	defer guard.Close()
	_, place := start(t, guard)
	for i := range 500 {
		require.Contains(t, place("acme-token", fmt.Sprintf("try-%03d", i), `{"item":"book"}`), fmt.Sprintf(`"order":%d}`, i+1))
	}
}
