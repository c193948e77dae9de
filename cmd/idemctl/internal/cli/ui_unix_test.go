//go:build unix

package cli

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
	"github.com/idembolt/idem/outbox"
)

// servedPage is an idemctl ui that runs, and a browser that was given its address.
type servedPage struct {
	*http.Client
	url string
}

func serveUI(t *testing.T, args ...string) *servedPage {
	t.Helper()
	return serveUIIn(t, nil, append([]string{"ui"}, args...))
}

// serveUIIn runs a whole command line of idemctl ui in an environment.
func serveUIIn(t *testing.T, env map[string]string, args []string) *servedPage {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	printed, out := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- Run(ctx, args, strings.NewReader(""), out, io.Discard, func(name string) string { return env[name] })
		_ = out.Close()
	}()
	t.Cleanup(func() { cancel(); require.Equal(t, app.ExitOK, <-code) })
	line, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	p := &servedPage{&http.Client{Jar: jar}, strings.TrimSpace(line)}
	require.Contains(t, p.page(t, p.url), "<h1>")
	p.url, _, _ = strings.Cut(p.url, "?")
	return p
}

func (p *servedPage) page(t *testing.T, address string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	require.NoError(t, err)
	return p.read(t, r)
}

func (p *servedPage) read(t *testing.T, r *http.Request) string {
	t.Helper()
	resp, err := p.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, resp.StatusCode, "%s", text)
	return string(text)
}

func (p *servedPage) send(t *testing.T, action string, form url.Values) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.url+action, strings.NewReader(form.Encode()))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return p.read(t, r)
}

func interruptedOrder(t *testing.T, g *idem.Guard) idem.Key {
	t.Helper()
	key := idem.Key{Scope: "order", ID: "7"}
	_, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "", idem.Unknown(errors.New("no answer")) })
	require.Error(t, err)
	return key
}

// TestUI settles a key beside the running service, goes on when that has stopped, and stands in nobody's way.
func TestUI(t *testing.T) {
	t.Parallel()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	service, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	key := interruptedOrder(t, service)
	p := serveUI(t, "--db", path, "--allow-writes")
	require.Contains(t, p.page(t, p.url), "no answer")

	rec, err := service.Store().Get(t.Context(), key)
	require.NoError(t, err)
	form := url.Values{
		"key": {key.String()}, "verdict": {"completed"}, "value": {`"made"`}, "reason": {"it is there"}, "sure": {"yes"},
		"version": {strconv.FormatUint(rec.Version, 10)},
	}
	require.Contains(t, p.send(t, "settle", form), "it is there")
	res, err := idem.Do(t.Context(), service, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "", errors.New("it ran again") })
	require.NoError(t, err)
	require.Equal(t, "made", res.Value)

	require.NoError(t, service.Close())
	require.Contains(t, p.page(t, p.url+"records"), "order/7")
	require.Contains(t, p.page(t, p.url+"events/stream"), "no service has the file open")
	service, err = idem.Open(path)
	require.NoError(t, err, "the page must not keep the file from the service")
	require.NoError(t, service.Close())
}

// TestUIChangesEvents retries one beside the running service, and drops another one in the file when that has stopped.
func TestUIChangesEvents(t *testing.T) {
	t.Parallel()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	service, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	store, err := service.BoltStore()
	require.NoError(t, err)
	events, err := outbox.New(store)
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
		e := outbox.Event{AggregateType: "order", AggregateID: "7", Type: "Placed"}
		one, two := e, e
		one.ID, two.ID = "e-1", "e-2"
		return events.Append(tx, one, two)
	}))
	ctx, stop := context.WithCancel(t.Context())
	relay, err := outbox.NewRelay(events, func(_ context.Context, e outbox.Event) error {
		if e.ID == "e-2" {
			stop()
		}
		return errors.New("no route")
	}, outbox.WithMaxAttempts(1))
	require.NoError(t, err)
	require.NoError(t, relay.Run(ctx))

	p := serveUI(t, "--db", path, "--allow-writes")
	require.Contains(t, p.page(t, p.url), "2 events are parked")
	require.Contains(t, p.send(t, "retry", url.Values{"id": {"e-1"}, "number": {"1"}}), `role="status"`)
	waiting, err := events.List(t.Context(), 0, 2)
	require.NoError(t, err)
	require.Len(t, waiting, 1)
	require.Equal(t, "e-1", waiting[0].Event.ID)

	require.NoError(t, service.Close())
	require.Contains(t, p.send(t, "drop", url.Values{"id": {"e-2"}, "number": {"2"}}), "No event is parked")
	require.NotContains(t, p.page(t, p.url+"tokens"), "damaged")
}

func TestUIListensOnlyHere(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"0.0.0.0:0", ":7070", "192.0.2.1:80", "nonsense"} {
		code := Run(t.Context(), []string{"ui", "--listen", address}, strings.NewReader(""), io.Discard, io.Discard, func(string) string { return "" })
		require.Equal(t, app.ExitUsage, code, address)
	}
}
