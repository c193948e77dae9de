package admin_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// api is a mounted handler over a store with three records: one completed, one interrupted, and one that was replayed.
type api struct {
	*httptest.Server
	guard *idem.Guard
	api   *admin.Handler
}

func newAPI(t *testing.T, c admin.Config) *api {
	t.Helper()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	do := func(id string, answer error) {
		_, _ = idem.Do(t.Context(), g, idem.Key{Scope: "order", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return "made", answer })
	}
	do("1", nil)
	do("2", idem.Unknown(errors.New("the provider did not answer")))
	do("3", nil)
	do("3", nil)
	h := admin.New(g, c)
	s := httptest.NewServer(http.StripPrefix("/admin", h))
	t.Cleanup(func() { require.NoError(t, h.Close()); s.Close() })
	return &api{s, g, h}
}

// call returns the status and the body of an answer.
func (a *api) call(t *testing.T, method, path, body string, headers ...string) (int, map[string]any) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, a.URL+"/admin"+path, strings.NewReader(body))
	require.NoError(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := a.Client().Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	var answer map[string]any
	require.NoError(t, json.Unmarshal(text, &answer), "%s", text)
	return resp.StatusCode, answer
}

func keysOf(t *testing.T, answer map[string]any) (keys []string) {
	t.Helper()
	for _, r := range answer["records"].([]any) {
		keys = append(keys, r.(map[string]any)["key"].(string))
	}
	return keys
}

// TestClientCounts: a client learns of history and counters what the service itself knows.
func TestClientCounts(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	defer g.Close()
	call(t, g, "order", "1", idem.Unknown(errors.New("no answer")))
	call(t, g, "order", "2", nil)
	h := admin.New(g, admin.Config{})
	defer h.Close()
	s := httptest.NewServer(h)
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	want, err := g.Store().(*idem.BoltStore).History(t.Context())
	require.NoError(t, err)
	require.NotZero(t, want[0].Scopes["order"].Ran.Count())
	got, err := c.History(t.Context())
	require.NoError(t, err)
	require.Equal(t, want, got)
	counters, err := c.Counters(t.Context())
	require.NoError(t, err)
	require.Equal(t, g.Counters(), counters)
}

func TestList(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	status, all := a.call(t, "GET", "/v1/records", "")
	require.Equal(t, http.StatusOK, status)
	require.Equal(t, []string{"order/1", "order/2", "order/3"}, keysOf(t, all))
	require.Empty(t, all["next"])
	_, first := a.call(t, "GET", "/v1/records?limit=2", "")
	require.Equal(t, []string{"order/1", "order/2"}, keysOf(t, first))
	_, rest := a.call(t, "GET", "/v1/records?after="+first["next"].(string), "")
	require.Equal(t, []string{"order/3"}, keysOf(t, rest))
	_, some := a.call(t, "GET", "/v1/records?prefix=order%2F2", "")
	require.Equal(t, []string{"order/2"}, keysOf(t, some))
	second := some["records"].([]any)[0].(map[string]any)
	require.Equal(t, "interrupted", second["state"])
	require.Equal(t, "the provider did not answer", second["error"])
	require.Nil(t, second["stored"], "values are not shown unasked")
}

// TestSettle settles an interrupted key, whose next call is then answered by it.
func TestSettle(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	status, _ := a.call(t, "POST", "/v1/settle?key=order%2F2", `{"verdict": "completed", "value": "made after all", "reason": "found at the provider"}`)
	require.Equal(t, http.StatusOK, status)
	res, err := idem.Do(t.Context(), a.guard, idem.Key{Scope: "order", ID: "2"}, nil, func(context.Context, *idem.Attempt) (string, error) {
		return "", errors.New("it ran again")
	})
	require.NoError(t, err)
	require.Equal(t, "made after all", res.Value)
	status, answer := a.call(t, "POST", "/v1/settle?key=order%2F1", `{"verdict": "released", "reason": "nothing there"}`)
	require.Equal(t, http.StatusConflict, status)
	require.Equal(t, "not_interrupted", answer["error"].(map[string]any)["code"])
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		config       admin.Config
		method, path string
		body         string
		headers      []string
		status       int
		code         string
	}{
		"unknown path":      {method: "GET", path: "/v2/records", status: 404, code: "unknown_path"},
		"unknown key":       {method: "GET", path: "/v1/record?key=order%2F9", status: 404, code: "not_found"},
		"no scope":          {method: "GET", path: "/v1/record?key=order", status: 400, code: "invalid_key"},
		"limit":             {method: "GET", path: "/v1/records?limit=-1", status: 400, code: "invalid_parameter"},
		"without a version": {method: "DELETE", path: "/v1/record?key=order%2F1", status: 400, code: "invalid_parameter"},
		"old version":       {method: "DELETE", path: "/v1/record?key=order%2F1&version=1", status: 409, code: "conflict"},
		"no JSON":           {method: "POST", path: "/v1/settle?key=order%2F2", body: "{", status: 400, code: "invalid_json"},
		"more JSON":         {method: "POST", path: "/v1/settle?key=order%2F2", body: "{}{}", status: 400, code: "invalid_json"},
		"unknown member":    {method: "POST", path: "/v1/settle?key=order%2F2", body: `{"verdikt": "completed"}`, status: 400, code: "invalid_json"},
		"unknown verdict":   {method: "POST", path: "/v1/settle?key=order%2F2", body: `{"verdict": "maybe"}`, status: 400, code: "invalid_input"},
		"no reason":         {method: "POST", path: "/v1/settle?key=order%2F2", body: `{"verdict": "released"}`, status: 400, code: "invalid_input"},
		"not a record":      {method: "PUT", path: "/v1/record?key=order%2F9", body: `{"stored": "AAAA"}`, status: 400, code: "invalid_record"},
		"too large":         {method: "PUT", path: "/v1/record?key=order%2F9", body: `{"stored": "` + strings.Repeat("A", 2*idem.MaxValueBytes) + `"}`, status: 413, code: "too_large"},
		"read only":         {config: admin.Config{ReadOnly: true}, method: "POST", path: "/v1/expire?limit=1", status: 403, code: "read_only"},
		"another origin":    {method: "POST", path: "/v1/expire?limit=1", headers: []string{"Origin", "https://evil.example"}, status: 403, code: "foreign_origin"},
		"another port":      {method: "POST", path: "/v1/expire?limit=1", headers: []string{"Sec-Fetch-Site", "same-site"}, status: 403, code: "foreign_origin"},
		"a sandboxed page":  {method: "DELETE", path: "/v1/record?key=order%2F1&version=2", headers: []string{"Origin", "null"}, status: 403, code: "foreign_origin"},
		"a store in memory": {method: "GET", path: "/v1/history", status: 501, code: "unsupported"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, answer := newAPI(t, tt.config).call(t, tt.method, tt.path, tt.body, tt.headers...)
			require.Equal(t, tt.code, answer["error"].(map[string]any)["code"], "%v", answer)
			require.Equal(t, tt.status, status)
		})
	}
}

// TestSecretStaysWithTheOwner: a handler that is mounted somewhere does not tell what fingerprints are keyed with.
func TestSecretStaysWithTheOwner(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	defer g.Close()
	s := httptest.NewServer(admin.New(g, admin.Config{}))
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	require.Empty(t, c.Secret())
	_, err = idem.New(c)
	require.ErrorContains(t, err, "WithSecret")
}

func TestGuardNeedsTheStoresOwnSecret(t *testing.T) {
	t.Parallel()
	own := []byte(strings.Repeat("a", 32))
	service, err := idem.Open(t.TempDir()+"/idem.db", idem.WithBolt(idem.BoltConfig{Secret: own}))
	require.NoError(t, err)
	defer service.Close()
	s := httptest.NewServer(admin.New(service, admin.Config{}))
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf("%x", sha256.Sum256(own)), c.SecretSHA256())
	right, err := idem.New(c, idem.WithSecret(own))
	require.NoError(t, err)
	defer right.Close()
	wrong, err := idem.New(c, idem.WithSecret([]byte(strings.Repeat("b", 32))))
	require.NoError(t, err)
	defer wrong.Close()

	runs := 0
	charge := func(g *idem.Guard, opts ...idem.CallOption) error {
		_, err := idem.Do(t.Context(), g, idem.Key{Scope: "order", ID: "1"}, 250, func(context.Context, *idem.Attempt) (int, error) {
			runs++
			return runs, nil
		}, opts...)
		return err
	}
	require.NoError(t, charge(service))
	require.NoError(t, charge(right, idem.WithRerunOnChange()))
	require.ErrorIs(t, charge(wrong), idem.ErrMismatch)
	require.Equal(t, 1, runs)
	require.NoError(t, charge(wrong, idem.WithRerunOnChange()))
	require.Equal(t, 2, runs)
}
