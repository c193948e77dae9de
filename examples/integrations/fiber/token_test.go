package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"testing"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/token"
)

// withUser hides the type of Fiber's context, as an authentication middleware does.
func withUser(next http.Handler) http.Handler {
	type userKey struct{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, "ann")))
	})
}

// Behind Fiber's adaptor, the context of a request lasts as long as the server.
func TestAdaptedMiddlewareLeavesNothingBehind(t *testing.T) {
	const submissions = 100
	guard, err := idem.Start(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	tokens, err := token.New(guard.Store(), "form")
	require.NoError(t, err)
	once, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "orders", nil },
		idemhttp.KeyFields(token.FormField))
	require.NoError(t, err)
	order := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, cancel := context.WithCancel(r.Context())
		defer cancel()
		_, _ = io.WriteString(w, "ordered")
	})

	for name, handler := range map[string]fiber.Handler{
		"Protect as middleware": adaptor.HTTPMiddleware(tokens.Protect(nil)),
		"Protect as a handler":  adaptor.HTTPHandler(tokens.Protect(nil)(order)),
		"Protect after another": adaptor.HTTPHandler(withUser(tokens.Protect(nil)(order))),
		"idemhttp":              adaptor.HTTPHandler(once(order)),
	} {
		t.Run(name, func(t *testing.T) {
			app := fiber.New()
			app.Post("/", handler, func(c fiber.Ctx) error { return c.SendString("ordered") })
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			served := make(chan error, 1)
			go func() { served <- app.Listener(listener, fiber.ListenConfig{DisableStartupMessage: true}) }()

			before := runtime.NumGoroutine()
			for range submissions {
				issued, err := tokens.Issue(t.Context(), "")
				require.NoError(t, err)
				response, err := http.PostForm("http://"+listener.Addr().String(), url.Values{token.FormField: {issued.Value}})
				require.NoError(t, err)
				body, err := io.ReadAll(response.Body)
				require.NoError(t, err)
				require.NoError(t, response.Body.Close())
				require.Equal(t, "ordered", string(body))
			}
			require.Less(t, runtime.NumGoroutine()-before, submissions/2)
			require.NoError(t, app.Shutdown())
			require.NoError(t, <-served)
		})
	}
}
