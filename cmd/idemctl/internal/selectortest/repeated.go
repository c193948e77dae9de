package selectortest

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
)

const exitUsage = 2

// checkRepeated gives each condition twice. The lists add up, and every other one is rejected.
func (s *Store) checkRepeated(t *testing.T, a Access, page *browser) {
	t.Helper()
	for _, c := range s.conditions(rand.New(rand.NewPCG(s.seed, 0))) {
		if c.name != "kind" && c.name != "state" {
			a.rejects(t, query{c, c}, page)
		}
	}
	q := query{inState("failed"), inState("interrupted"), {name: "kind", value: "run"}, {name: "kind", value: "http"}}
	ofKinds := condition{holds: func(r *record) bool { return r.kind == "run" || r.kind == "http" }}
	want := keys(s.matching(query{inState("failed", "interrupted"), ofKinds}))
	assert.ElementsMatch(t, want, lines(a.run(t, q, "ls -o name")), "ls with repeated lists")
	assert.ElementsMatch(t, want, page.list(t, q), "web UI with repeated lists")
	if a.API != nil {
		assert.ElementsMatch(t, want, a.list(t, q), "API with repeated lists")
	}
}

func (a Access) rejects(t *testing.T, q query, page *browser) {
	t.Helper()
	for _, command := range []string{
		"ls", "export", "stats", "report",
		"purge --dry-run", "extend --retention 90d --dry-run", "resolve --retry --reason checked --dry-run",
	} {
		a.exits(t, exitUsage, q, command)
	}
	page.expect(t, http.StatusBadRequest, page.base+"records?"+q.form().Encode())
	if a.API != nil {
		w := httptest.NewRecorder()
		a.API.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/records?"+q.form().Encode(), http.NoBody))
		assert.Equal(t, http.StatusBadRequest, w.Code, "API %q", q.flags())
	}
}
