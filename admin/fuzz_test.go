package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	head "github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// fuzzed is a store with two records, one of work that was done and one of work that may have been, an event that waits in an
// outbox, and a row of the user's own.
type fuzzed struct {
	guard *idem.Guard
	api   *Handler
	was   map[string]idem.Record
}

var errNoAnswer = idem.Unknown(errors.New("no answer"))

// documentedCodes are the error codes of docs/admin-api.md, which the stage fuzz cannot read.
var documentedCodes = strings.Fields(`
	not_found conflict not_interrupted not_parked not_waiting invalid_event invalid_key
	invalid_bucket invalid_record invalid_input invalid_policy invalid_json invalid_parameter
	too_large unknown_path read_only foreign_origin socket_only full corrupt unknown_format
	poisoned closed locked busy timeout internal unsupported`)

func TestErrorCodesAreDocumented(t *testing.T) {
	needs.Markdown(t)
	page, err := os.ReadFile("../docs/admin-api.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Errors\n")
	for _, code := range documentedCodes {
		require.Contains(t, section, "`"+code+"`")
	}
}

func newFuzzed(f *testing.F) *fuzzed {
	f.Helper()
	s, err := idem.OpenBoltStore(f.Context(), f.TempDir()+"/idem.db", idem.BoltConfig{})
	require.NoError(f, err)
	f.Cleanup(func() { _ = s.Close() })
	g, err := idem.New(s)
	require.NoError(f, err)
	events, err := outbox.New(s)
	require.NoError(f, err)
	require.NoError(f, s.Update(f.Context(), func(tx *idem.Tx) error {
		return errors.Join(tx.Bucket("orders").Put([]byte("1"), []byte("row")), events.Append(tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "placed"}))
	}))
	api := New(g, Config{trusted: true, ServeBuckets: true})
	_ = api.Close() // so that a stream of events ends at once
	return &fuzzed{guard: g, api: api}
}

// run calls for the key and reports whether the work was done.
func (z *fuzzed) run(t testing.TB, id string, answer error) (ran bool) {
	t.Helper()
	_, _ = idem.Do(t.Context(), z.guard, idem.Key{Scope: "order", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) {
		ran = true
		return "made", answer
	})
	return ran
}

// restore makes the store what it was if the last request has changed it.
func (z *fuzzed) restore(t testing.TB) {
	t.Helper()
	found := map[string]idem.Record{}
	for rec, err := range z.guard.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		if rec.Version == z.was[rec.Key.String()].Version {
			found[rec.Key.String()] = rec
			continue
		}
		require.NoError(t, z.guard.Store().Delete(t.Context(), rec.Key, rec.Version))
	}
	if len(found) == 2 {
		return
	}
	for _, rec := range found {
		require.NoError(t, z.guard.Store().Delete(t.Context(), rec.Key, rec.Version))
	}
	require.True(t, z.run(t, "done", nil))
	require.True(t, z.run(t, "open", errNoAnswer))
	z.was = map[string]idem.Record{}
	for rec, err := range z.guard.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		z.was[rec.Key.String()] = rec
	}
}

// requireKept checks that nothing has touched what no request may change.
func (z *fuzzed) requireKept(t *testing.T) {
	t.Helper()
	s, err := z.guard.BoltStore()
	require.NoError(t, err)
	require.NoError(t, s.View(t.Context(), func(tx *idem.Tx) error {
		row, err := tx.Bucket("orders").Get([]byte("1"))
		require.Equal(t, "row", string(row))
		return err
	}))
	all, err := keptOutboxes{fileOutboxes{s}}.OutboxStats(t.Context(), "")
	require.NoError(t, err)
	require.EqualValues(t, 1, all[0].Waiting)
}

// bodyFor makes the body of a PUT out of the bytes of a record, with the checksum that these need. Others are sent as they
// are.
func bodyFor(method, query, body string) string {
	form, _ := url.ParseQuery(query)
	stored := []byte(body)
	if method != http.MethodPut || strings.HasPrefix(body, "{") || len(stored) < head.HeadBytes {
		return body
	}
	head.Stamp([]byte(form.Get("key")), stored, head.Version(stored), head.Expires(stored))
	text, _ := json.Marshal(map[string][]byte{"stored": stored})
	return string(text)
}

// requireAnswer checks that an answer is what the documentation says.
func (z *fuzzed) requireAnswer(t *testing.T, w *httptest.ResponseRecorder) {
	t.Helper()
	text := w.Body.Bytes()
	switch kind := w.Header().Get("Content-Type"); {
	case w.Code == http.StatusOK && kind != "application/json":
		require.Contains(t, []string{metricsType, "application/x-ndjson", "application/octet-stream"}, kind)
		return
	case w.Code == http.StatusOK:
		require.True(t, json.Valid(text), "%s", text)
		return
	}
	var f failure
	require.NoError(t, json.Unmarshal(text, &f), "%d %q", w.Code, text)
	require.NotNil(t, f.Error, "%s", text)
	require.Contains(t, documentedCodes, f.Error.Code, "%s", text)
	require.NotEqual(t, "internal", f.Error.Code, "%s", text)
	require.GreaterOrEqual(t, w.Code, 400)
}

// describedCalls returns the paths of docs/admin-api.json with their methods.
func describedCalls(f *testing.F) map[string]map[string]any {
	f.Helper()
	text, err := os.ReadFile("../docs/admin-api.json")
	require.NoError(f, err)
	var described struct {
		Paths map[string]map[string]any `json:"paths"`
	}
	require.NoError(f, json.Unmarshal(text, &described))
	return described.Paths
}

// FuzzAPI sends one request. Whatever it is, the answer is one that is documented, every record can be read, and work runs
// again only if the request was made to change the record of its key.
func FuzzAPI(f *testing.F) {
	z := newFuzzed(f)
	for _, call := range []struct{ method, path, query, body string }{
		{"GET", "/v1/events", "event=executed&kind=func&prefix=order%2F", ""},
		{"GET", "/v1/records", "limit=1&after=order%2Fdone&state=interrupted&stored=true&values=true&expired=true", ""},
		{"GET", "/v1/record", "key=order%2Fdone&stored=true", ""},
		{"GET", "/v1/owner", "name=r%3Agone", ""},
		{"PUT", "/v1/record", "key=order%2Fnew", ""},
		{"PUT", "/v1/record", "key=order%2Fdone&version=2", `{"stored": "AAAA"}`},
		{"DELETE", "/v1/record", "key=order%2Fdone&version=2", ""},
		{"POST", "/v1/settle", "key=order%2Fopen", `{"verdict": "completed", "value": "made", "reason": "asked", "retention_seconds": 10}`},
		{"POST", "/v1/settle", "key=order%2Fopen", `{"verdict": "failed", "error": "declined", "reason": "asked"}`},
		{"POST", "/v1/settle", "key=order%2Fopen", `{"verdict": "released", "reason": "asked"}`},
		{"POST", "/v1/discard", "key=order%2Fdone", ""},
		{"POST", "/v1/calls", "", "\x01\x00\x0aorder/done\x00\x00"},
		{"POST", "/v1/expire", "limit=10", ""},
		{"POST", "/v1/versions", "above=18446744073709551615", ""},
		{"POST", "/v1/event", "", `{"at": "", "event": "expired", "key": "order/done", "count": 1}`},
		{"GET", "/v1/outboxes", "bucket=orders", ""},
		{"GET", "/v1/outbox", "bucket=orders&after=1&payloads=true", ""},
		{"GET", "/v1/outbox", "parked=true&limit=1&after=1.MQ", ""},
		{"POST", "/v1/outbox/retry", "id=1", ""},
		{"POST", "/v1/outbox/drop", "bucket=orders&id=1", ""},
		{"POST", "/v1/outbox/drop-waiting", "id=1&number=1", ""},
		{"GET", "/v1//../v1/records", "", ""},
		{"BREW", "*", "%zz;", ""},
	} {
		f.Add(call.method, call.path, call.query, call.body)
	}
	for path, methods := range describedCalls(f) {
		for method := range methods {
			f.Add(strings.ToUpper(method), path, "", "")
		}
	}
	z.restore(f)
	for _, rec := range z.was {
		for _, kind := range []func(){func() {}, func() { rec.State, rec.Owner, rec.LeaseUntil = idem.Processing, "r:gone", rec.ExpiresAt }} {
			kind()
			stored, err := idem.MarshalRecord(rec)
			require.NoError(f, err)
			f.Add("PUT", "/v1/record", "key=order%2Fnew", string(stored))
			f.Add("PUT", "/v1/record", "key="+url.QueryEscape(rec.Key.String())+"&version="+strconv.FormatUint(rec.Version, 10), string(stored))
		}
	}
	f.Fuzz(func(t *testing.T, method, path, query, body string) {
		z.restore(t)
		r := &http.Request{
			Method: method, URL: &url.URL{Path: path, RawQuery: query}, Host: socketHost, Header: http.Header{},
			Body: io.NopCloser(strings.NewReader(bodyFor(method, query, body))),
		}
		w := httptest.NewRecorder()
		z.api.ServeHTTP(w, r.WithContext(t.Context()))
		z.requireAnswer(t, w)

		for rec, err := range z.guard.Store().Scan(t.Context(), idem.Query{Expired: true}) {
			require.NoError(t, err)
			require.NoError(t, rec.Validate())
		}
		z.requireKept(t)
		meant := func(id string) bool {
			return w.Code == http.StatusOK && method != http.MethodGet && (r.URL.Query().Get("key") == "order/"+id ||
				path == "/v1/calls" && strings.Contains(body, "order/"+id))
		}
		if z.run(t, "done", nil) {
			require.True(t, meant("done"))
		}
		if z.run(t, "open", nil) {
			require.True(t, meant("open"))
		}
	})
}
