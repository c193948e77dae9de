package main

import (
	"bufio"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/gofiber/fiber/v3/middleware/compress"
	recoverer "github.com/gofiber/fiber/v3/middleware/recover"
	"github.com/gofiber/fiber/v3/middleware/timeout"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/examples/integrations/internal/client"
	"github.com/idembolt/idem/examples/integrations/internal/frameworktest"
	"github.com/idembolt/idem/idemhttp"
)

var errDeclined = errors.New("declined")

func decline(c fiber.Ctx, err error) error {
	if errors.Is(err, errDeclined) {
		return c.Status(http.StatusPaymentRequired).SendString(err.Error())
	}
	return fiber.DefaultErrorHandler(c, err)
}

func setUser(c fiber.Ctx) error {
	c.Locals("user", "ann")
	return c.Next()
}

func pass(c fiber.Ctx) error { return c.Next() }

// openSession sets the cookie after the handlers have returned, as Fiber's session middleware does.
func openSession(c fiber.Ctx) error {
	err := c.Next()
	if cookie, changed := c.Locals("session").(string); changed {
		c.Response().Header.Add("Set-Cookie", cookie)
	}
	return err
}

func saveSession(c fiber.Ctx) error {
	c.Response().Header.Add("Set-Cookie", frameworktest.OwnCookie)
	c.Locals("session", frameworktest.SessionCookie)
	return c.Next()
}

func expiringTimeout(f *frameworktest.Fixture) fiber.Handler {
	limited := timeout.New(pass, timeout.Config{Timeout: time.Hour})
	return func(c fiber.Ctx) error {
		c.SetContext(f.Expiring(c.Context()))
		return limited(c)
	}
}

func transaction(f *frameworktest.Fixture) fiber.Handler {
	return func(c fiber.Ctx) error {
		err := c.Next()
		if err == nil {
			f.Commit()
		}
		return err
	}
}

func stack(f *frameworktest.Fixture, once fiber.Handler) []fiber.Handler {
	if f.Unprotected {
		once = pass
	}
	switch f.Stack {
	case frameworktest.Session:
		return []fiber.Handler{openSession, once, saveSession}
	case frameworktest.Compression:
		return []fiber.Handler{compress.New(), once}
	case frameworktest.Timeout:
		return []fiber.Handler{expiringTimeout(f), once}
	case frameworktest.Transaction:
		return []fiber.Handler{once, transaction(f)}
	}
	return []fiber.Handler{once}
}

func startScenarios(t *testing.T, f *frameworktest.Fixture) string {
	once, err := idempotent(f.Guard, func(c fiber.Ctx) (string, error) { return fiber.Locals[string](c, "user"), nil }, f.Options...)
	require.NoError(t, err)
	app := fiber.New(fiber.Config{ErrorHandler: decline})
	app.Use(recoverer.New(), setUser)
	for _, handler := range stack(f, once) {
		app.Use(handler)
	}
	app.All("/:scenario", func(c fiber.Ctx) error {
		f.Enter()
		switch c.Params("scenario") {
		case "success":
			return c.Status(http.StatusCreated).SendString(fiber.Locals[string](c, "user"))
		case "empty":
			return c.SendStatus(http.StatusNoContent)
		case "error":
			return errDeclined
		case "busy":
			return fiber.ErrTooManyRequests
		case "unsent":
			idemhttp.Fail(c.Context(), errors.New("offline"))
			return fiber.ErrBadGateway
		case "panic":
			panic("bug")
		case "redirect":
			return c.Redirect().To("/next")
		case "stream":
			return c.SendStreamWriter(func(w *bufio.Writer) {
				_ = w.WriteByte('a')
				_ = w.Flush()
				f.Pause()
				_ = w.WriteByte('b')
			})
		case "endless":
			return c.SendStreamWriter(func(w *bufio.Writer) {
				for w.Flush() == nil {
					_ = w.WriteByte('a')
				}
			})
		case "broken":
			return c.SendStream(iotest.TimeoutReader(strings.NewReader("part")))
		case "short":
			return c.SendStream(strings.NewReader("part"), 9)
		case "slow":
			<-c.Context().Done()
			return fiber.ErrGatewayTimeout
		case "large":
			return c.SendString(frameworktest.Large)
		}
		return fiber.ErrNotFound
	})
	return listen(t, app)
}

func TestScenarios(t *testing.T) { frameworktest.Run(t, startScenarios) }

// swallowError answers an error and returns nil, as a logger does.
func swallowError(c fiber.Ctx) error {
	if err := c.Next(); err != nil {
		return c.App().ErrorHandler(c, err)
	}
	return nil
}

func TestLostResponse(t *testing.T) {
	const timedOut = `^503 \[\]`
	for chain, test := range map[string]struct {
		adapted      bool // served through net/http
		first, retry string
	}{
		"once timeout enter success":      {first: timedOut, retry: frameworktest.Interrupted},
		"once timeout enter error":        {first: timedOut, retry: frameworktest.Interrupted},
		"once logger timeout enter error": {first: timedOut, retry: frameworktest.Interrupted},
		"timeout once enter error":        {first: timedOut, retry: frameworktest.Interrupted},
		"timeout once logger enter error": {first: timedOut, retry: frameworktest.Interrupted},
		"timeout once enter success":      {first: timedOut, retry: `^200 \[replayed\] paid$`},
		"once enter drop":                 {first: `^broken$`, retry: frameworktest.Interrupted},
		"once enter end":                  {first: `^200 \[\] paid$`, retry: `^200 \[replayed\] paid$`},
		"once enter blank":                {first: `^200 \[executed\] $`, retry: `^200 \[replayed\] $`},
		"once logger enter blank":         {adapted: true, first: `^200 \[executed\] $`, retry: `^200 \[replayed\] $`},
	} {
		t.Run(chain, func(t *testing.T) {
			f := frameworktest.NewFixture(t)
			once, err := idempotent(f.Guard, func(fiber.Ctx) (string, error) { return "orders", nil })
			require.NoError(t, err)
			handlers := map[string]fiber.Handler{
				"once":    once,
				"timeout": expiringTimeout(f),
				"logger":  swallowError,
				"enter": func(c fiber.Ctx) error {
					f.Enter()
					return c.Next()
				},
				"success": func(c fiber.Ctx) error { return c.SendString("paid") },
				"error":   func(fiber.Ctx) error { return fiber.ErrPaymentRequired },
				"drop":    fiber.Ctx.Drop,
				"end":     func(c fiber.Ctx) error { return errors.Join(c.SendString("paid"), c.End()) },
				"blank":   func(fiber.Ctx) error { return nil },
			}
			app := fiber.New()
			for name := range strings.FieldsSeq(chain) {
				app.Use(handlers[name])
			}
			var url string
			if test.adapted {
				url = frameworktest.Serve(t, adaptor.FiberApp(app))
			} else {
				url = listen(t, app)
			}

			first := frameworktest.Post(t, url)
			f.Resume()
			require.Regexp(t, test.first, first)
			require.Regexp(t, test.retry, frameworktest.Post(t, url))
			require.EqualValues(t, 1, f.Runs.Load())
		})
	}
}

func TestHandlerTimeoutEndsStream(t *testing.T) {
	fixture := frameworktest.NewFixture(t)
	fixture.Options = append(fixture.Options, idemhttp.HandlerTimeout(time.Millisecond))
	url := startScenarios(t, fixture) + "/endless"
	require.Regexp(t, frameworktest.Failed, frameworktest.Post(t, url))
	require.Regexp(t, frameworktest.Interrupted, frameworktest.Post(t, url))
}

func TestRetryOfUploadMatches(t *testing.T) {
	var body strings.Builder
	form := multipart.NewWriter(&body)
	for i := range 30 {
		require.NoError(t, form.WriteField(fmt.Sprint("field", i), "value"))
	}
	require.NoError(t, form.Close())
	url, _ := start(t, frameworktest.NewFixture(t).Guard)
	header := []string{"Authorization", "Bearer acme-token", "Idempotency-Key", "try-1", "Content-Type", form.FormDataContentType()}

	first := client.Post(t, url+"/orders", body.String(), header...)
	require.Contains(t, first, idemhttp.HeaderExpires, "the response is stored")
	require.Equal(t, first, client.Post(t, url+"/orders", body.String(), header...))
}

func TestReplaysRecordOfSeparateApp(t *testing.T) {
	guard := frameworktest.NewFixture(t).Guard
	protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "orders:acme", nil })
	require.NoError(t, err)
	earlier, protected := fiber.New(), fiber.New()
	protected.Post("/orders", func(c fiber.Ctx) error { return c.Status(http.StatusCreated).SendString("earlier") })
	earlier.Post("/orders", adaptor.HTTPHandler(protect(adaptor.FiberApp(protected))))
	current, err := newApp(guard)
	require.NoError(t, err)

	require.Equal(t, "201 [executed] earlier", frameworktest.Post(t, listen(t, earlier)+"/orders?a=1"))
	require.Equal(t, "201 [replayed] earlier", frameworktest.Post(t, listen(t, current)+"/orders?a=1"))
}
