package repo_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// openAsInReadme and routeAsInReadme contain the README's excerpts, word for word.
func openAsInReadme(path string) (*idem.Guard, error) {
	g, err := idem.Open(path,
		idem.WithRetention(48*time.Hour),                                // the TTL
		idem.WithBolt(idem.BoltConfig{CacheBytes: 8 << 20}),             // the LRU cache
		idem.WithJanitor(idem.JanitorConfig{Interval: 5 * time.Minute}), // the janitor
	)
	return g, err
}

func routeAsInReadme(mux *http.ServeMux, g *idem.Guard, scopeOf idemhttp.ScopeFunc, placeOrder http.HandlerFunc) error {
	protect, err := idemhttp.New(g, scopeOf)
	if err != nil {
		return err
	}
	mux.Handle("POST /orders", protect(placeOrder))
	return nil
}

// TestReadmeExcerpts executes the README's blocks of Go that are not whole programs, and checks
// what the text around them promises.
func TestReadmeExcerpts(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	source, err := os.ReadFile("tests/repo/readme_excerpts_test.go")
	require.NoError(t, err)
	unindented := strings.ReplaceAll(string(source), "\n\t", "\n")
	_, excerpts := readmeGo(t)
	require.Len(t, excerpts, 2)
	for _, excerpt := range excerpts {
		require.Contains(t, unindented, excerpt, "this test must execute every excerpt")
	}

	path, orders := filepath.Join(t.TempDir(), "orders.db"), 0
	scopeOf := func(r *http.Request) (string, error) { return "orders:" + r.Header.Get("Account"), nil }
	placeOrder := func(w http.ResponseWriter, _ *http.Request) {
		orders++
		_, _ = fmt.Fprint(w, "order ", orders)
	}
	start := func() (*idem.Guard, *http.ServeMux) {
		g, err := openAsInReadme(path)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, g.Close()) })
		mux := http.NewServeMux()
		require.NoError(t, routeAsInReadme(mux, g, scopeOf, placeOrder))
		return g, mux
	}
	g, mux := start()
	order := func(account string) string {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/orders", nil)
		r.Header.Set("Account", account)
		r.Header.Set("Idempotency-Key", "k1")
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		return w.Body.String()
	}
	require.Equal(t, "order 1", order("ada"))
	require.Equal(t, "order 1", order("ada"), "a retry")
	require.Equal(t, "order 2", order("bob"), "another caller")

	require.NoError(t, g.Close())
	g, mux = start()
	require.Equal(t, "order 1", order("ada"), "a retry after a restart")

	key := idem.Key{Scope: "orders:ada", ID: "k1"}
	rec, err := g.Store().Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, 48*time.Hour, rec.ExpiresAt.Sub(rec.UpdatedAt))
	require.NoError(t, g.Forget(t.Context(), key))
	require.Equal(t, "order 3", order("ada"), "a forgotten key")
}
