//go:build unix

package tests

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/outbox"
)

const (
	planted    = "PLANTED"
	plantedURL = "https://" + planted + ":" + planted + "@h.invalid/a?key=" + planted
	maskedURL  = "https://…@h.invalid/…"
)

var errPlanted = &url.Error{Op: "Get", URL: plantedURL, Err: errors.New("refused")}

func failWith(t *testing.T, g *idem.Guard, id string, failure error) {
	_, err := idem.Do(t.Context(), g, idem.Key{Scope: "pay", ID: id}, nil, func(ctx context.Context, at *idem.Attempt) (int, error) {
		_, err := idem.Step(ctx, at, "first", func(context.Context) (int, error) { return 1, nil }) // keeps the record of a plain error
		return 0, errors.Join(err, failure)
	})
	require.ErrorContains(t, err, "h.invalid")
}

// plantSecrets returns a service whose store has every kind of error.
func plantSecrets(t *testing.T, s *shop) *idem.Guard {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"), admin.Socket(admin.Config{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	failWith(t, g, "plain", errPlanted)
	failWith(t, g, "permanent", idem.Permanent(errPlanted))
	failWith(t, g, "unknown", idem.Unknown(errPlanted))
	out := s.startProgram("sh", "-c", `fail='echo "$0" >&2; exit $1'
		idemctl run --key start --once-per day -- "$0"
		idemctl run --key given-up --give-up-after 1 -- sh -c "$fail" "$0" 1
		printf '1\n137\n143\n' | idemctl each --scope batch -- sh -c "$fail" "$0" {}
		idemctl resolve batch/143 --failed "$0" --reason asked`, plantedURL)
	code, _ := out.end(t)
	require.Zero(t, code, out.err.String())

	store, err := g.BoltStore()
	require.NoError(t, err)
	box, err := outbox.New(store, outbox.WithBucket("mails"))
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
		return box.Append(tx, outbox.Event{ID: "mail", AggregateType: "order", AggregateID: "1", Type: "Placed"})
	}))
	relay, err := outbox.NewRelay(box, func(context.Context, outbox.Event) error { return errPlanted }, outbox.WithMaxAttempts(1))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- relay.Run(ctx) }()
	defer func() { stop(); require.NoError(t, <-ended) }()
	require.Eventually(t, func() bool {
		stats, err := box.Stats(ctx)
		return err == nil && stats.Depth == 0
	}, time.Minute, time.Millisecond)
	unmask(t, store)
	return g
}

// unmask checks that no error was stored with its secrets, and then puts them back, as earlier releases stored them.
func unmask(t *testing.T, store *idem.BoltStore) {
	var records []idem.Record
	for rec, err := range store.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		require.NotContains(t, rec.Error, planted, rec.Key)
		if strings.Contains(rec.Error, maskedURL) {
			records = append(records, rec)
		}
	}
	for _, listed := range records {
		rec, err := store.Get(t.Context(), listed.Key)
		require.NoError(t, err)
		rec.Error = strings.ReplaceAll(rec.Error, maskedURL, plantedURL)
		_, err = store.Swap(t.Context(), rec.Version, rec)
		require.NoError(t, err)
	}
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
		parked := tx.Bucket("mails.parked")
		for event, err := range parked.Range(nil, nil) {
			require.NoError(t, err)
			require.Contains(t, string(event.Value), maskedURL)
			var fields map[string]json.RawMessage
			require.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(string(event.Value), maskedURL, plantedURL)), &fields))
			text, err := json.Marshal(fields)
			require.NoError(t, err)
			return parked.Put(event.Key, sealed.JSON(event.Key, text))
		}
		return errors.New("no event is parked")
	}))
}

func TestSummariesMaskURLs(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g := plantSecrets(t, s)
	for _, command := range []string{"report", "report --html -", "stats", "stats --scope batch", "doctor"} {
		for _, flags := range []string{"", "--full", "--full --show-stderr", "--scope pay"} {
			if command == "doctor" && strings.Contains(flags, "--s") || strings.Contains(command, "--scope") && strings.Contains(flags, "--scope") {
				continue
			}
			_, out, errOut := s.run(strings.Fields(command + " " + flags)...)
			require.NotEmpty(t, out, "%s %s: %s", command, flags, errOut)
			require.NotContains(t, out+errOut, planted, "%s %s", command, flags)
		}
	}
	for _, command := range []string{"get pay/unknown", "ls -o wide --full", "export -", "report -o json", "stats --scope batch -o json", "doctor -o json"} {
		_, out, _ := s.run(strings.Fields(command)...)
		require.Contains(t, out, plantedURL, command)
	}
	_, report, _ := s.run("report", "--scope", "pay")
	require.Contains(t, report, maskedURL)
	listed, _ := s.paste(report, "ls .*--error")
	require.Contains(t, listed, "pay/permanent", "the hint finds its keys")

	client, err := admin.Dial(t.Context(), filepath.Join(s.dir, "idem.db"))
	require.NoError(t, err)
	defer func() { _ = client.Close() }()
	remote, err := idem.New(client)
	require.NoError(t, err)
	for name, shown := range map[string]*idem.Guard{"own store": g, "service": remote} {
		t.Run(name, func(t *testing.T) {
			page := ui.New(shown, ui.Config{HideValues: true, AllowWrites: true})
			defer func() { _ = page.Close() }()
			searchRoutes(t, page, g)
			searchEvents(t, page, g)
		})
	}
}

// searchRoutes calls every route in the source of the web UI, for every record. No form confirms a change.
func searchRoutes(t *testing.T, page http.Handler, g *idem.Guard) {
	forms := []string{"", "bucket=mails&id=mail", "bucket=mails", "do=remove&all=1&scope=pay", "do=resolve&all=1&verdict=retry&reason=r&scope=pay"}
	for rec, err := range g.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		key := fmt.Sprintf("key=%s&version=%d", url.QueryEscape(rec.Key.String()), rec.Version)
		forms = append(forms, "scope="+url.QueryEscape(rec.Key.Scope), key+"&value=1", key+"&verdict=failed&reason=r", key+"&verdict=retry&reason=r")
	}
	source, err := os.ReadFile("../../../admin/ui/ui.go")
	require.NoError(t, err)
	var masking []string
	for _, route := range regexp.MustCompile(`"([A-Z]+) (/[^"{]*)`).FindAllStringSubmatch(string(source), -1) {
		method, path := route[1], route[2]
		if path == "/events/stream" { // see searchEvents
			continue
		}
		answered := method != http.MethodGet
		for _, form := range forms {
			if path == "/retry-all" && method == http.MethodPost { // it needs no confirmation
				form = ""
			}
			r, w := httptest.NewRequest(method, path+"?"+form, strings.NewReader(form)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if path == "/remove" {
				r.Body = http.NoBody
			}
			page.ServeHTTP(w, r)
			require.NotContains(t, w.Body.String(), planted, "%s %s?%s", method, path, form)
			answered = answered || w.Code == http.StatusOK
			if strings.Contains(w.Body.String(), maskedURL) {
				masking = append(masking, path)
			}
		}
		require.True(t, answered, "add a form that %s accepts", path)
	}
	require.Subset(t, masking, []string{"/", "/records", "/record", "/settle", "/batch", "/outbox", "/event"})
}

func searchEvents(t *testing.T, page http.Handler, g *idem.Guard) {
	server := httptest.NewServer(page)
	defer server.Close()
	resp, err := (&http.Client{Timeout: time.Minute}).Get(server.URL + "/events/stream")
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	failWith(t, g, "plain", errPlanted)
	var event string
	for lines := bufio.NewScanner(resp.Body); !strings.Contains(event, `"error"`) && lines.Scan(); {
		event = lines.Text()
	}
	require.Contains(t, event, maskedURL)
	require.NotContains(t, event, planted)
}

func TestAddrPasswordGoesOnlyToTheConnection(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{})) // without a path, the address names it
	require.NoError(t, err)
	api := admin.New(g, admin.Config{})
	defer func() { _ = api.Close() }()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != planted {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		api.ServeHTTP(w, r)
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	addr := "http://ops:" + planted + "@" + host
	code, _, errOut := s.run("--addr", addr, "ls")
	require.Zero(t, code, errOut)
	_, _, errOut = s.run("version", addr)
	require.NotContains(t, errOut, planted)
	for _, before := range []string{"http://ops:", "http://ops:wrong", "http://ops:a/", "ops:", "http://" + host + "/"} {
		for _, command := range []string{"doctor", "info -o json", "report --html -", "get run/none", "run --key k -- true", "restore none"} {
			_, out, errOut := s.run(append([]string{"--addr", before + planted + "@" + host}, strings.Fields(command)...)...)
			require.NotContains(t, out+errOut, planted, "%s %s", before, command)
		}
	}
}

func TestFailedStartStoresNoSecret(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]string{
		"PASSWORD=" + planted:   "Try: env PASSWORD=… COMMAND",
		"DSN=" + plantedURL:     "Try: env DSN=… COMMAND",
		"client -p" + planted:   `"client …"`,
		"/bin/sh -p" + planted:  `"/bin/sh …"`,
		"./none -p/" + planted:  `"./none …"`,
		"My Jobs/x " + planted:  `"My Jobs/x …"`,
		"My Jobs/day=1/nightly": `"My Jobs/day=1/nightly"`,
	} {
		s := newShop(t)
		require.NoError(t, os.Mkdir(filepath.Join(s.dir, "My Jobs"), 0o700))
		for _, call := range []string{`idemctl run --key k -- "$0" x`, `echo x | idemctl each --scope s -- "$0" {}`} {
			c := s.startProgram("sh", "-c", call, program)
			code, _ := c.end(t)
			require.Equal(t, 127, code)
			require.Contains(t, c.err.String(), want)
		}
		_, stored, _ := s.run("export", "-")
		require.Contains(t, stored, "cannot run")
		require.NotContains(t, stored, planted)
	}
}
