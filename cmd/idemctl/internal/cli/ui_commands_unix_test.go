//go:build unix

package cli

import (
	"context"
	"encoding/base64"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// printedArgs returns the arguments that a shell gives to the first command of a page with a text.
func (p *servedPage) printedArgs(t *testing.T, page, text string) []string {
	t.Helper()
	printed := regexp.MustCompile(`<code class="command">([^<]*` + regexp.QuoteMeta(text) + `[^<]*)</code>`)
	match := printed.FindStringSubmatch(p.page(t, p.url+page))
	require.NotNil(t, match, "%s prints no %s", page, text)
	script := `idemctl() { printf '%s\n' "$@"; }; ` + html.UnescapeString(match[1])
	words, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")
}

// paste runs a command of a page without an environment, and returns its output.
func (p *servedPage) paste(t *testing.T, page, text string) string {
	t.Helper()
	var out, problems strings.Builder
	args := p.printedArgs(t, page, text)
	code := Run(t.Context(), args, strings.NewReader(""), &out, &problems, func(string) string { return "" })
	require.Equal(t, app.ExitOK, code, "%q: %s", args, &problems)
	return out.String()
}

// storeLongValues stores the result of order/long and an event, which no page shows whole.
func storeLongValues(t *testing.T, g *idem.Guard) (long string) {
	t.Helper()
	long = strings.Repeat("x", 100_000) + "end"
	_, err := idem.Do(t.Context(), g, idem.Key{Scope: "order", ID: "long"}, nil,
		func(context.Context, *idem.Attempt) (string, error) { return long, nil })
	require.NoError(t, err)
	store, err := g.BoltStore()
	require.NoError(t, err)
	events, err := outbox.New(store)
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
		event := outbox.Event{ID: "e-1", AggregateType: "order", AggregateID: "7", Type: "Placed"}
		event.Payload = []byte(long)
		return events.Append(tx, event)
	}))
	return long
}

// serveWithToken serves the admin API behind a token, and returns the environment that reaches it.
func serveWithToken(t *testing.T, g *idem.Guard) map[string]string {
	t.Helper()
	api := admin.New(g, admin.Config{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer s3cret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		api.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "the token")
	require.NoError(t, os.WriteFile(file, []byte("s3cret\n"), 0o600))
	return map[string]string{"IDEM_ADDR": server.URL, "IDEM_TOKEN_FILE": file}
}

func TestUICommandsNeedNoEnvironment(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "sh")
	for _, way := range []string{"file", "address"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			env := map[string]string{"IDEM_DB": filepath.Join(needs.SocketDir(t), "a b.db")}
			service, err := idem.Open(env["IDEM_DB"], admin.Socket(admin.Config{}))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, service.Close()) })
			if way == "address" {
				env = serveWithToken(t, service)
			}
			long, key := storeLongValues(t, service), interruptedOrder(t, service)
			p := serveUIIn(t, env, []string{"ui"})

			require.Contains(t, p.paste(t, "record?key=order/long&value=show", " get "), long)
			payload := base64.StdEncoding.EncodeToString([]byte(long))
			require.Contains(t, p.paste(t, "event?number=1&value=show", " outbox ls "), payload)
			p.paste(t, "record?key=order/7", " --completed ")
			rec, err := service.Store().Get(t.Context(), key)
			require.NoError(t, err)
			require.Equal(t, idem.Completed, rec.State)
			require.NotContains(t, p.page(t, p.url), "s3cret")

			writable := serveUIIn(t, nil, p.printedArgs(t, "", " --allow-writes"))
			require.Contains(t, writable.page(t, writable.url+"record?key=order/7"), ">Remove</a>")
		})
	}
}
