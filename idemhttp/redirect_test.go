package idemhttp_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// keyedPoster returns a function that posts one keyed request to a protected handler, and returns its Idempotency-Status.
func keyedPoster(t *testing.T, h http.Handler, opts ...idemhttp.Option) func(target string) string {
	t.Helper()
	protect, err := idemhttp.New(newGuard(t), testScope, opts...)
	require.NoError(t, err)
	return func(target string) string {
		r, w := httptest.NewRequest(http.MethodPost, target, strings.NewReader(`{"id":1}`)), httptest.NewRecorder()
		r.Header.Set(idemhttp.HeaderKey, "k")
		protect(h).ServeHTTP(w, r)
		return w.Header().Get(idemhttp.HeaderStatus)
	}
}

func TestWhichRedirectsReleaseTheKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status         int
		from, to, want string
		freeOn         []int
	}{
		{307, "/orders", "/orders/", "released", nil},
		{308, "/orders/", "/orders", "released", nil},
		{308, "/a/orders?x=1&y=2", "orders/?y=2&x=1", "released", nil},
		{307, "/caf%c3%a9", "https://Example.com:8443/caf%C3%A9/", "released", nil},
		{307, "/orders", "https://other.example/orders/", "executed", nil},
		{307, "/orders", "/orders/?created=1", "executed", nil},
		{307, "/orders", "/orders/1", "executed", nil},
		{307, "/orders", "", "executed", nil},
		{307, "/", "http://example.com", "executed", nil},
		{303, "/orders", "/orders/", "executed", nil},
		{307, "/orders", "/v2/orders", "released", []int{307, 308}},
	} {
		post := keyedPoster(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", c.to)
			w.WriteHeader(c.status)
		}), idemhttp.FreeOn(c.freeOn...))
		require.Equal(t, c.want, post(c.from), "%+v", c)
	}
}

func TestRedirectedRequestRunsOnce(t *testing.T) {
	t.Parallel()
	mux, runs := http.NewServeMux(), 0
	mux.Handle("POST /orders", http.RedirectHandler("/orders/", http.StatusTemporaryRedirect))
	mux.HandleFunc("POST /orders/", func(http.ResponseWriter, *http.Request) { runs++ })
	post := keyedPoster(t, mux)
	require.Equal(t, []string{"released", "executed", "replayed", "replayed", "mismatch"},
		[]string{post("/orders"), post("/orders/"), post("/orders"), post("/orders/"), post("/orders/1")})
	require.Equal(t, 1, runs)

	post = keyedPoster(t, http.RedirectHandler("/orders/", http.StatusMovedPermanently))
	require.Equal(t, []string{"executed", "mismatch"}, []string{post("/orders"), post("/orders/")})
}

// The Location has a prefix that a gateway strips, so it does not show where it leads.
func TestWhichStatusesReplayAtTheOtherSlash(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{
		200: "replayed", 302: "replayed", 303: "replayed", 400: "replayed", 301: "mismatch", 307: "mismatch", 308: "mismatch", 404: "mismatch",
	} {
		for first, second := range map[string]string{"/orders": "/orders/", "/orders/": "/orders"} {
			var log strings.Builder
			post := keyedPoster(t, http.RedirectHandler("/api"+second, status), idemhttp.Logger(slog.New(slog.NewTextHandler(&log, nil))))
			require.Equal(t, []string{"executed", want, "replayed"}, []string{post(first), post(second), post(first)}, status)
			require.Equal(t, status == 307 || status == 308, strings.Contains(log.String(), "free-on"), status)
		}
	}
}

func TestNamesOfTheHostAndTheQuery(t *testing.T) {
	t.Parallel()
	_, err := idemhttp.New(newGuard(t), testScope, idemhttp.KeyFields("host:*"))
	require.ErrorContains(t, err, "add the field that holds the id")
	for _, c := range []struct {
		option       idemhttp.Option
		second, want string
	}{
		{idemhttp.IgnoreFields("host:*"), "http://b.example/h?t=1", "replayed"},
		{idemhttp.IgnoreFields("host:*"), "http://a.example/h?t=2", "mismatch"},
		{idemhttp.IgnoreFields("query:*"), "http://a.example/h?t=2", "replayed"},
		{idemhttp.IgnoreFields("query:*"), "http://b.example/h?t=1", "mismatch"},
		{idemhttp.KeyFields("host:*", "id"), "http://b.example/h?t=1", "executed"},
		{idemhttp.KeyFields("host:*", "id"), "http://A.example.:81/h?t=1", "replayed"},
	} {
		for _, opts := range [][]idemhttp.Option{{c.option}, {c.option, idemhttp.Webhook(nil)}} {
			post := keyedPoster(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), opts...)
			require.Equal(t, []string{"executed", c.want}, []string{post("http://a.example/h?t=1"), post(c.second)}, c.second)
		}
	}
}
