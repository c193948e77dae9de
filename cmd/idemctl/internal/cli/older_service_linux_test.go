package cli_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

// olderService is an admin API that knows less than its client.
type olderService struct {
	api           http.Handler
	unknownPaths  []string
	unknownFields []string
}

// ServeHTTP ignores every condition except the prefix.
func (s olderService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if slices.ContainsFunc(s.unknownPaths, func(path string) bool { return strings.HasPrefix(r.URL.Path, path) }) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error":{"code":"unknown_path","message":"there is no such path in this version of the API"}}`)
		return
	}
	form := r.URL.Query()
	for _, name := range strings.Fields("scope match id kind state older_than since expires_within failing_for error contains listed partial") {
		form.Del(name)
	}
	r.URL.RawQuery = form.Encode()
	answer := httptest.NewRecorder()
	s.api.ServeHTTP(answer, r)
	body := answer.Body.Bytes()
	for _, name := range s.unknownFields { // a packed page depends on the length of the name
		body = bytes.ReplaceAll(body, []byte(`"`+name+`":`), []byte(`"`+strings.Repeat("x", len(name))+`":`))
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(body)
}

// run starts the service on a new store, and returns the result of a command and the keys that it
// has changed or deleted. Only the grace period keeps the key grace/1.
func (s olderService) run(t *testing.T, command string) (result printed, changed []string) {
	t.Helper()
	m := newMachine(t)
	m.virtually(func() {
		g := m.open(idem.Open, time.Hour)
		for _, key := range []idem.Key{{Scope: "a", ID: "1"}, {Scope: "a", ID: "2"}, {Scope: "b", ID: "1"}, {Scope: "b", ID: "2"}, {Scope: "grace", ID: "1"}} {
			retention := 48 * time.Hour
			if key.Scope == "grace" {
				retention = time.Hour
			}
			_, err := idem.Do(m.t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) {
				if key.ID == "2" {
					return "", idem.Unknown(errors.New("no answer from " + key.Scope))
				}
				return "made for " + key.Scope, nil
			}, idem.WithRetention(retention))
			require.Equal(m.t, key.ID == "2", err != nil, "%v", err)
		}
		require.NoError(m.t, g.Close())
	})
	m.now = m.now.Add(2 * time.Hour)
	m.really(func() {
		g := m.open(idem.Open, time.Hour)
		before := recordVersions(t, g)
		require.Contains(t, before, "grace/1")
		api := admin.New(g, admin.Config{})
		s.api = api
		server := httptest.NewServer(s)
		defer func() { server.Close(); require.NoError(t, api.Close()) }()

		var out, errOut strings.Builder
		a := &app.App{In: strings.NewReader(""), Out: &out, Err: &errOut, Getenv: func(string) string { return "" }}
		args := strings.Fields(strings.ReplaceAll(command, "FILE", filepath.Join(m.newDir(), "out")))
		code := cli.RunApp(t.Context(), a, append([]string{"--addr", server.URL}, args...))
		result = printed{code, out.String(), errOut.String()}

		after := recordVersions(t, g)
		changed = slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(key string) bool { return before[key] == after[key] })
	})
	return result, changed
}

func recordVersions(t *testing.T, g *idem.Guard) map[string]uint64 {
	t.Helper()
	versions := map[string]uint64{}
	for rec, err := range g.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		versions[rec.Key.String()] = rec.Version
	}
	return versions
}

func TestOlderServiceChangesOnlyTheSelection(t *testing.T) {
	t.Parallel()
	s := olderService{
		unknownPaths:  []string{"/v1/summary", "/v1/transfer", "/v1/versions"},
		unknownFields: []string{"grace_until", "ignored", "kinds"},
	}
	for command, want := range map[string]string{
		"purge --expired":                                   "",
		"purge --older-than 30d":                            "",
		"purge --since 1h":                                  "",
		"purge --kind http,run":                             "",
		"purge --scope *a":                                  "a/1",
		"purge --match */1 --prefix b":                      "b/1",
		"purge --id 1 --scope b":                            "b/1",
		"purge --state failed,interrupted":                  "a/2 b/2",
		"purge --error answer --state interrupted":          "a/2 b/2",
		"purge --contains made --prefix b/":                 "b/1",
		"purge --match a/1 --backup FILE":                   "a/1",
		"purge --keep-keys --match a/1":                     "a/1",
		"resolve --match b/* --retry --reason checked":      "b/2",
		"resolve --older-than 30d --retry --reason checked": "",
		"extend --match b/1 --retention 90d":                "b/1",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			result, changed := s.run(t, command+" --yes")
			require.Zero(t, result.code, result.err)
			require.Equal(t, want, strings.Join(changed, " "))
		})
	}
}

func TestOlderServiceIsCountedByTheClient(t *testing.T) {
	t.Parallel()
	services := map[string]olderService{"no summary": {unknownPaths: []string{"/v1/summary"}}}
	for _, field := range []string{"attention", "failures", "reruns", "steps", "expiring_data"} {
		services["no "+field] = olderService{unknownFields: []string{field}}
	}
	for name, s := range services {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result, _ := s.run(t, "report -o json")
			require.Zero(t, result.code, result.err)
			require.Contains(t, result.out, `"key":"b/2"`)
		})
	}
}

func TestOlderServiceFailsAnExport(t *testing.T) {
	t.Parallel()
	result, _ := olderService{unknownPaths: []string{"/v1/transfer"}}.run(t, "export FILE --with-secret=false")
	require.Equal(t, app.ExitFailure, result.code)
	require.Contains(t, result.err, "in this version of the API")
}
