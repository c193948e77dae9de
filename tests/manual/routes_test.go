//go:build linux

package manual_test

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

// testPrintedRoutes starts the proxies that the manual prints. The webhook guide's routes also have
// TestRedeliveries in tests/upgrade, which sends one event to each.
func testPrintedRoutes(t *testing.T, root, bin string) {
	t.Helper()
	t.Parallel()
	for _, page := range []string{"docs/proxy.md", "packaging/README.md"} {
		t.Run(page, func(t *testing.T) {
			flags := printedOn(t, root, page, `idemctl proxy (--.*)\n`)
			require.Len(t, flags, 1)
			startPrintedProxy(t, bin, flags[0], "").separatesCallers(t, "POST /charges", "200 replayed")
		})
	}
	const yaml, configured = "(?s)```yaml\n(.*?)```", "--config proxy.yaml"
	t.Run("configuration file", func(t *testing.T) {
		p := startPrintedProxy(t, bin, configured, printedOn(t, root, "docs/proxy.md", yaml)[0])
		for _, route := range []string{"POST /refunds", "POST /charges", "PATCH /orders/7"} {
			p.separatesCallers(t, route, "200 replayed")
		}
		p.separatesCallers(t, "POST /reports/daily", "409 replayed") // it stores no body
		p.requireEvent(t, "github", `{}`, "200 executed")
		p.requireEvent(t, "github", `{}`, "200 replayed")
	})
	t.Run("batches", func(t *testing.T) {
		blocks := printedOn(t, root, "docs/webhooks.md", yaml)
		settings, _, _ := strings.Cut(blocks[0], "routes:\n")
		testBatchRoutes(t, startPrintedProxy(t, bin, configured, settings+blocks[len(blocks)-1]))
	})
}

func testBatchRoutes(t *testing.T, p printedProxy) {
	t.Helper()
	const executed, replayed = "200 executed", "200 replayed"
	events := func(list string) string { return `{"events":[` + list + `]}` }
	changes := func(values ...string) string {
		return `{"entry":[{"changes":[{"value":` + strings.Join(values, `},{"value":`) + `}]}]}`
	}
	alert := func(name, status string, hour, reading int) string {
		return fmt.Sprintf(`{"fingerprint":%q,"status":%q,"startsAt":"2027-01-05T%02d:00:00Z","annotations":{"used":"%d"}}`,
			name, status, hour, reading)
	}
	group := func(alerts ...string) string {
		return `{"receiver":"tickets","groupKey":"{}:{job=\"disk\"}","truncatedAlerts":0,"alerts":[` + strings.Join(alerts, ",") + `]}`
	}
	const message, sent = `{"messages":[{"id":"a"}]}`, `{"statuses":[{"id":"a","status":"sent"}]}`
	const readInGroup = `{"statuses":[{"id":"a","status":"sent"},{"id":"a","status":"read","recipient_participant_id":"%s"}]}`
	for _, c := range []struct{ sender, body, want string }{
		{"batch", events(`{"id":1}`), executed},
		{"batch", events(`{"id":1},{"id":2}`), executed},
		{"batch", events(`{"id":1},{"id":2}`), replayed},

		{"whatsapp", changes(message), executed},
		{"whatsapp", changes(`{"messages":[{"id":"a"},{"id":"b"}]}`), executed},
		{"whatsapp", changes(sent), executed},
		{"whatsapp", changes(`{"statuses":[{"id":"a","status":"read"}]}`), executed},
		{"whatsapp", changes(fmt.Sprintf(readInGroup, "ada")), executed},
		{"whatsapp", changes(fmt.Sprintf(readInGroup, "bob")), executed},
		{"whatsapp", changes(message, message), executed},
		{"whatsapp", changes(message, message), replayed},

		{"alertmanager", group(alert("a", "firing", 1, 91)), executed},
		{"alertmanager", group(alert("a", "firing", 1, 93)), replayed},
		{"alertmanager", group(alert("a", "firing", 1, 93), alert("b", "firing", 2, 95)), executed},
		{"alertmanager", group(alert("a", "firing", 1, 93), alert("b", "resolved", 2, 95)), executed},
		{"alertmanager", group(alert("a", "firing", 5, 91)), executed},
	} {
		p.requireEvent(t, c.sender, c.body, c.want)
	}
	for _, body := range []string{changes(`{"event":"VERIFIED_ACCOUNT"}`), changes(message, sent)} {
		got, _ := p.send(t, "POST /hooks/whatsapp", http.Header{}, body)
		require.Equal(t, "200 ignored", got, body)
	}
}

// printedOn returns the first group of each match in a page.
func printedOn(t *testing.T, root, page, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	require.NoError(t, err)
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		found = append(found, match[1])
	}
	require.NotEmpty(t, found, "%s has no %s", page, pattern)
	return found
}

// printedProxy is the URL of a proxy whose service accepts every request.
type printedProxy string

// startPrintedProxy replaces the printed addresses, and saves config as proxy.yaml.
func startPrintedProxy(t *testing.T, bin, flags, config string) printedProxy {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	flags = regexp.MustCompile(`--(listen|to) \S+`).ReplaceAllString(flags, "")
	cmd := exec.CommandContext(t.Context(), "bash", "-c",
		`exec "$0" proxy --db proxy.db --listen 127.0.0.1:0 --to "$1" `+flags, filepath.Join(bin, "idemctl"), service.URL)
	cmd.Dir = needs.SocketDir(t)
	require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "proxy.yaml"), []byte(config), 0o600))
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	listening := regexp.MustCompile(`listening on (\S+),`)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if match := listening.FindStringSubmatch(lines.Text()); match != nil {
			return printedProxy(match[1])
		}
		t.Log(lines.Text())
	}
	require.FailNow(t, "the proxy did not start")
	return ""
}

// send returns the response's status with that of its key, and its header.
func (p printedProxy) send(t *testing.T, route string, header http.Header, body string) (string, http.Header) {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, string(p)+path, strings.NewReader(body))
	require.NoError(t, err)
	r.Header, r.Close = header, true
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	return fmt.Sprint(response.StatusCode, " ", response.Header.Get(idemhttp.HeaderStatus)), response.Header
}

// separatesCallers requires that a route recognizes a retry, but only from the first caller.
func (p printedProxy) separatesCallers(t *testing.T, route, retried string) {
	t.Helper()
	for _, c := range []struct{ caller, want string }{{"ada", "200 executed"}, {"ada", retried}, {"bob", "422 mismatch"}} {
		got, _ := p.send(t, route, http.Header{idemhttp.HeaderKey: {route}, "Authorization": {"Bearer " + c.caller}}, `{}`)
		require.Equal(t, c.want, got, "%s from %s", route, c.caller)
	}
}

// requireEvent delivers an event, and requires its route's retention.
func (p printedProxy) requireEvent(t *testing.T, sender, body, want string) {
	t.Helper()
	got, header := p.send(t, "POST /hooks/"+sender, http.Header{"X-Github-Delivery": {"d1"}}, body)
	require.Equal(t, want, got, body)
	expires, err := http.ParseTime(header.Get(idemhttp.HeaderExpires))
	require.NoError(t, err)
	retention := 35 * 24 * time.Hour
	if sender == "alertmanager" {
		retention = time.Hour
	}
	require.WithinDuration(t, time.Now().Add(retention), expires, 10*time.Minute)
}
