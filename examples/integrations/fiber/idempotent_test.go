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
	recoverer "github.com/gofiber/fiber/v3/middleware/recover"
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

func startScenarios(t *testing.T, f *frameworktest.Fixture) string {
	once, err := idempotent(f.Guard, func(c fiber.Ctx) (string, error) { return fiber.Locals[string](c, "user"), nil }, f.Options...)
	require.NoError(t, err)
	app := fiber.New(fiber.Config{ErrorHandler: decline})
	app.Use(recoverer.New(), setUser, once)
	app.All("/:scenario", func(c fiber.Ctx) error {
		f.Runs.Add(1)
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
