package selectortest

import (
	"bufio"
	"context"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// Access is one way to reach a store.
type Access struct {
	// Run runs idemctl on the store, and returns its exit code.
	Run func(ctx context.Context, args []string, out, errOut io.Writer) int
	// API is the admin API of the store, or nil if no service has it open.
	API http.Handler
	// Guard calls use with a guard of the store. Only CheckAges needs it.
	Guard func(use func(*idem.Guard))
}

// Check compares what each command, the API and the web UI select with the model.
func (s *Store) Check(t *testing.T, a Access) {
	t.Helper()
	combinations := 150
	if testing.Short() {
		combinations = 15
	}
	page, selective := a.serveUI(t), 0
	queries := s.queries(combinations)
	for _, q := range queries {
		want := keys(s.matching(q))
		if len(want) > 0 {
			selective++
		}
		assert.ElementsMatch(t, want, lines(a.run(t, q, "ls -o name")), "ls %q", q.flags())
		assert.ElementsMatch(t, want, exported(t, a.run(t, q, "export")), "export %q", q.flags())
		assert.ElementsMatch(t, want, page.list(t, q), "web UI %q", q.flags())
		if a.API != nil {
			assert.ElementsMatch(t, want, a.list(t, q), "API %q", q.flags())
		}
		s.checkPreviews(t, a, q)
		s.checkCounts(t, a, q)
	}
	s.checkRepeated(t, a, page)
	require.Greater(t, selective, len(queries)/2, "too few selectors match a record")
}

// checkPreviews runs the commands that change records. Each accepts only some states, and leaves running attempts alone.
func (s *Store) checkPreviews(t *testing.T, a Access, all query) {
	t.Helper()
	q := all.within("completed", "failed", "interrupted", "retryable", "processing")
	idle := slices.DeleteFunc(s.matching(q), func(r record) bool { return r.state == "processing" })
	purged := slices.DeleteFunc(slices.Clone(idle), func(r record) bool { return r.state == "interrupted" && q.get("state") == "" })
	byAge, skips := q.get("older_than") != "", 0
	purged = slices.DeleteFunc(purged, func(r record) bool { return byAge && r.kept })
	if q.get("contains") != "" && len(purged) < len(s.matching(q)) {
		skips = 5
	}
	if !byAge || !s.OnServer {
		assert.ElementsMatch(t, keys(purged), lines(a.exits(t, skips, q, "purge --dry-run -o name")), "purge %q", q.flags())
	}
	extended := slices.DeleteFunc(slices.Clone(idle), func(r record) bool { return r.expires >= jobRetention })
	assert.ElementsMatch(t, keys(extended), lines(a.run(t, q, "extend --retention 90d --dry-run -o name")), "extend %q", q.flags())
	erasable := slices.DeleteFunc(idle, func(r record) bool { return r.state == "interrupted" })
	code := 0
	if len(erasable) < len(s.matching(q)) {
		code = 5
	}
	assert.ElementsMatch(t, keys(erasable), lines(a.exits(t, code, q, "purge --keep-keys --dry-run -o name")), "purge --keep-keys %q", q.flags())

	q = all.within("interrupted", "retryable")
	open := slices.DeleteFunc(s.matching(q), func(r record) bool { return q.get("state") == "" && r.state != "interrupted" })
	assert.ElementsMatch(t, keys(open), lines(a.run(t, q, "resolve --retry --reason checked --dry-run")), "resolve %q", q.flags())
}

// statistics is the part of the output of stats that counts records.
type statistics struct {
	States map[string]struct {
		Count int `json:"count"`
	} `json:"states"`
}

func (s statistics) counts() map[string]int {
	counts := make(map[string]int)
	for state, sum := range s.States {
		if sum.Count > 0 {
			counts[state] = sum.Count
		}
	}
	return counts
}

// batch is the output of stats --scope.
type batch struct {
	Done        int `json:"done"`
	Failed      int `json:"failed"`
	Interrupted int `json:"interrupted"`
	Running     int `json:"running"`
}

// checkCounts runs the commands that name no keys, and compares their counts by state.
func (s *Store) checkCounts(t *testing.T, a Access, q query) {
	t.Helper()
	want := make(map[string]int)
	for _, r := range s.matching(q) {
		want[r.state]++
	}
	report := decode[struct {
		Stats statistics `json:"stats"`
	}](t, a.run(t, q, "report -o json"))
	assert.Equal(t, want, report.Stats.counts(), "report %q", q.flags())
	stats := a.run(t, q, "stats -o json")
	if scope := q.get("scope"); scope == "" || strings.Contains(scope, "*") {
		assert.Equal(t, want, decode[statistics](t, stats).counts(), "stats %q", q.flags())
		return
	}
	items := batch{Done: want["completed"], Failed: want["failed"] + want["retryable"], Interrupted: want["interrupted"], Running: want["processing"]}
	assert.Equal(t, items, decode[batch](t, stats), "stats %q", q.flags())
}

func decode[T any](t *testing.T, text string) (doc T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &doc))
	return doc
}

func keys(records []record) (keys []string) {
	for _, r := range records {
		keys = append(keys, r.key())
	}
	return keys
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func (a Access) run(t *testing.T, q query, command string) string {
	t.Helper()
	return a.exits(t, 0, q, command)
}

func (a Access) exits(t *testing.T, code int, q query, command string) string {
	t.Helper()
	var out, errOut strings.Builder
	args := slices.Insert(strings.Fields(command), 1, q.flags()...)
	require.Equal(t, code, a.Run(t.Context(), args, &out, &errOut), "%q: %s", args, &errOut)
	return out.String()
}

// named is the part of a record's JSON that identifies it.
type named struct {
	Key string `json:"key"`
}

// exported returns the keys of an export, without the chunks and the records of scopes that accompany them.
func exported(t *testing.T, export string) (keys []string) {
	t.Helper()
	for _, line := range lines(export) {
		if rec := decode[named](t, line); rec.Key != "" && !strings.Contains(rec.Key, ".chunk/") && !strings.HasPrefix(rec.Key, "each.command/") {
			keys = append(keys, rec.Key)
		}
	}
	return keys
}

func (a Access) list(t *testing.T, q query) (keys []string) {
	t.Helper()
	for after := ""; ; {
		w := httptest.NewRecorder()
		a.API.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/records?listed=true&limit=25&"+q.form().Encode()+after, http.NoBody))
		require.Equal(t, http.StatusOK, w.Code, "%s", w.Body)
		var page struct {
			Records []named  `json:"records"`
			Next    string   `json:"next"`
			Ignored []string `json:"ignored"`
		}
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &page))
		require.Empty(t, page.Ignored)
		for _, rec := range page.Records {
			keys = append(keys, rec.Key)
		}
		if page.Next == "" {
			return keys
		}
		after = "&after=" + page.Next
	}
}

// browser is signed in to idemctl ui.
type browser struct {
	http.Client
	base string
}

func (a Access) serveUI(t *testing.T, flags ...string) *browser {
	t.Helper()
	printed, out := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- a.Run(t.Context(), append([]string{"ui"}, flags...), out, io.Discard)
		_ = out.Close()
	}()
	t.Cleanup(func() { assert.Zero(t, <-code) })
	address, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)
	b := &browser{}
	b.Jar, err = cookiejar.New(nil)
	require.NoError(t, err)
	b.get(t, strings.TrimSpace(address))
	b.base, _, _ = strings.Cut(address, "?")
	return b
}

func (b *browser) get(t *testing.T, address string) string {
	t.Helper()
	return b.expect(t, http.StatusOK, address)
}

func (b *browser) expect(t *testing.T, status int, address string) string {
	t.Helper()
	return b.send(t, http.MethodGet, status, address, nil)
}

func (b *browser) send(t *testing.T, method string, status int, address string, form url.Values) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(form.Encode()))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := b.Do(r)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	page, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, status, resp.StatusCode, "%s: %s", address, page)
	return string(page)
}

var (
	recordLink = regexp.MustCompile(`href="record\?key=([^"]*)"`)
	nextLink   = regexp.MustCompile(`rel="next" href="([^"]*)"`)
)

// list follows the links to the next page, which must keep every condition.
func (b *browser) list(t *testing.T, q query) (keys []string) {
	t.Helper()
	for path := "records?" + q.form().Encode(); ; {
		page := b.get(t, b.base+path)
		for _, link := range recordLink.FindAllStringSubmatch(page, -1) {
			key, err := url.QueryUnescape(html.UnescapeString(link[1]))
			require.NoError(t, err)
			keys = append(keys, key)
		}
		next := nextLink.FindStringSubmatch(page)
		if next == nil {
			return keys
		}
		path = html.UnescapeString(next[1])
	}
}
