package idemhttp_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// countedHook returns a function that posts to a webhook whose routes are its paths and whose optional key is the field id.
func countedHook(t *testing.T, g *idem.Guard, opts ...idemhttp.Option) func(path, body string) {
	t.Helper()
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "hooks", nil }, append(opts,
		idemhttp.Webhook(nil), idemhttp.KeyFields("id"), idemhttp.MissingKey(idemhttp.Allow),
		idemhttp.Route(func(r *http.Request) string { return r.URL.Path }))...)
	require.NoError(t, err)
	h := protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return func(path, body string) {
		r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		h.ServeHTTP(httptest.NewRecorder(), r)
	}
}

// hourAfter runs requests within one hour, and returns that hour as the reopened file has it.
func hourAfter(t *testing.T, requests func(post func(path, body string))) (hour idem.HourCounts, events int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "idem.db")
	synctest.Test(t, func(t *testing.T) {
		g, err := idem.Open(path, idem.WithObserver(func(idem.Event) { events++ }))
		require.NoError(t, err)
		requests(countedHook(t, g))
		require.NoError(t, g.Close())
		g, err = idem.Open(path)
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		store, err := g.BoltStore()
		require.NoError(t, err)
		hours, err := store.History(t.Context())
		require.NoError(t, err)
		require.Len(t, hours, 1)
		hour = hours[0]
	})
	return hour, events
}

func TestRouteCountsDoNotAddToCalls(t *testing.T) {
	t.Parallel()
	hour, events := hourAfter(t, func(post func(path, body string)) {
		post("/支付", `{}`)
		post("/a", `{}`)
		post("/a", `{"id":1}`)
		post("/a", `{"id":1,"more":2}`)
	})
	require.ElementsMatch(t, []idem.RouteCounts{
		{Route: "/a", KeySource: "id", KeyFound: true, Keyless: 1, Mismatches: 1},
		{Route: "/支付", KeySource: "id", Keyless: 1},
	}, hour.Routes)
	require.Equal(t, 4, events)
	require.EqualValues(t, 4, hour.Calls())
	require.Len(t, hour.Scopes, 2, "hooks, and the requests without a key")
}

func TestRouteCountsAreBounded(t *testing.T) {
	t.Parallel()
	hour, _ := hourAfter(t, func(post func(path, body string)) {
		for i := range 1000 {
			post(fmt.Sprintf("/%d/%s", i, strings.Repeat("长", 200)), `{}`)
		}
		post("/a", `{"id":1}`)
	})
	require.Less(t, len(hour.Routes), 20)
	require.Contains(t, hour.Routes, idem.RouteCounts{Route: "*", KeySource: "id", KeyFound: true, Keyless: 900})
	require.Contains(t, hour.Scopes, "hooks")
}

func TestKeylessRequestsAreLoggedSparingly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ofMiddleware, ofGuard bytes.Buffer
		g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLogger(slog.NewTextHandler(&ofGuard, nil)))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		post := countedHook(t, g, idemhttp.Logger(slog.New(slog.NewTextHandler(&ofMiddleware, nil))))
		post("/a", `{"id":1}`)
		for range 150 {
			post("/a?token=private", `{"name":"private"}`)
		}
		time.Sleep(time.Hour)
		post("/a", `{}`)
		post("/a", `{}`)
		for _, log := range []string{ofMiddleware.String(), ofGuard.String()} {
			require.Equal(t, 4, strings.Count(log, "level=WARN"), log)
			require.NotContains(t, log, "private")
		}
		require.Contains(t, ofMiddleware.String(), "route=/a key_source=id keyless=151 keyed=1\n")
		require.Contains(t, ofGuard.String(), "151 of 152")
	})
}

func TestUnrecordedAnswersOfAWebhookAreLogged(t *testing.T) {
	t.Parallel()
	byBody := idemhttp.Webhook(func(_ int, body []byte) bool { return string(body) == "success" })
	for name, c := range map[string]struct {
		route  idemhttp.Option
		status int
		lines  int
	}{
		"redirect":           {idemhttp.Webhook(nil), http.StatusFound, 4},
		"repeating redirect": {idemhttp.Webhook(nil), http.StatusTemporaryRedirect, 4},
		"another body":       {byBody, http.StatusOK, 4},
		"success":            {idemhttp.Webhook(nil), http.StatusOK, 0},
		"rejection":          {byBody, http.StatusBadRequest, 0},
		"no webhook":         {idemhttp.MaxWait(0), http.StatusTemporaryRedirect, 0},
	} {
		for _, logsItself := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/", logsItself), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var log bytes.Buffer
					handler := slog.NewTextHandler(&log, nil)
					g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLogger(handler))
					require.NoError(t, err)
					defer func() { require.NoError(t, g.Close()) }()
					opts := []idemhttp.Option{c.route, idemhttp.Route(func(*http.Request) string { return "/hook" })}
					if logsItself {
						opts = append(opts, idemhttp.Logger(slog.New(handler)))
					}
					protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "hooks", nil }, opts...)
					require.NoError(t, err)
					h := protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "private", c.status) }))
					for n := range 152 {
						if n == 150 {
							time.Sleep(time.Hour)
						}
						r := httptest.NewRequest(http.MethodPost, "/hook", strings.NewReader("private"))
						r.Header.Set(idemhttp.HeaderKey, "event-1")
						h.ServeHTTP(httptest.NewRecorder(), r)
					}
					line := regexp.MustCompile(fmt.Sprintf(`level=WARN.*runs the handler again.*route.*/hook.*status.%d`, c.status))
					require.Len(t, line.FindAllString(log.String(), -1), c.lines, log.String())
					require.NotContains(t, log.String(), "private")
				})
			})
		}
	}
}

func TestWebhookThatRejectsItsKeysIsKnownToTheStore(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	for route, kind := range map[string]idemhttp.Option{"/hook": idemhttp.Webhook(nil), "/api": idemhttp.MaxWait(0)} {
		protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "hooks", nil },
			kind, idemhttp.KeyHeader("X-Event"), idemhttp.Route(func(*http.Request) string { return route }))
		require.NoError(t, err)
		protect(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, route, nil))
	}
	store, err := g.BoltStore()
	require.NoError(t, err)
	hours, err := store.History(t.Context())
	require.NoError(t, err)
	var routes []idem.RouteCounts
	for _, hour := range hours {
		routes = append(routes, hour.Routes...)
	}
	require.Equal(t, []idem.RouteCounts{{Route: "/hook", KeySource: "X-Event"}}, routes)
}
