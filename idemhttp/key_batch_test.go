package idemhttp_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// The ids are a stored format.
func TestKeyOfABatch(t *testing.T) {
	t.Parallel()
	batch := func(s string) string { return fmt.Sprintf("sha256:batch:%x", sha256.Sum256([]byte(s))) }
	for _, c := range []struct{ names, body, id string }{
		{"a[*].id", `{"a":[{"id":"x:y"}]}`, "x:y"},
		{"a[*].id", `{"a":[{"id":"A"},{"id":1}]}`, batch("%*[41,31]")},
		{"$[*].id", `[{"id":1},{"id":"A"}]`, batch("%*[31,41]")},
		{"g a[*]", `{"g":":","a":[1,1]}`, batch("%3A:%*[31,31]")},
		{"a[*].b[*]", `{"a":[{"b":[1,2]},{"b":[3]}]}`, batch("%*[[31,32],33]")},
		{"a[*].id?", `{"a":[{"ID":2},{"id":1},null]}`, batch("%*[,31,]")},
		{"g a[*].id?", `{"g":1,"a":[]}`, "1:"},
		{"a[*].id|a[*].n", `{"a":[{"id":1,"n":2},{"n":3}]}`, batch("%*[32,33]%#2")},
		{"a[].id", `{"a":[{"id":1}],"a[].id":2}`, "2"},
	} {
		g := newGuard(t)
		h := protect(t, g, echoEvent, idemhttp.KeyFields(strings.Fields(c.names)...), idemhttp.Webhook(nil))
		assert.Equal(t, idemhttp.StatusExecuted, deliver(h, "/", c.body).said(), c)
		assert.Equal(t, idemhttp.StatusReplayed, deliver(h, "/", c.body).said(), c)
		_, err := g.Store().Get(t.Context(), idem.Key{Scope: "test", ID: c.id})
		assert.NoError(t, err, c)
	}
}

func TestBatchWithoutAKey(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("a[*].id"))
	for body, problem := range map[string]string{
		`{"a":[]}`:                         idemhttp.ProblemKeyMissing,
		`{"a":null}`:                       idemhttp.ProblemKeyMissing,
		`{"a":[{"id":1},{}]}`:              idemhttp.ProblemKeyMissing,
		`{"a":{"id":1}}`:                   idemhttp.ProblemKeyInvalid,
		`{"a":[{"id":1},{"id":[2]}]}`:      idemhttp.ProblemKeyInvalid,
		`{"a":[{"id":1},{"id":2,"id":3}]}`: idemhttp.ProblemKeyInvalid,
		"<x><a><id>1</id></a></x>":         idemhttp.ProblemKeyInvalid,
	} {
		assert.Equal(t, problem, deliver(h, "/", body).problem(t).Type, body)
	}
	for _, name := range []string{"a[*]id", "a[*].", "a[*].*", "query:a[*]", "path:a[*]"} {
		_, err := idemhttp.New(newGuard(t), testScope, idemhttp.KeyFields(name))
		assert.ErrorContains(t, err, "is not a field", name)
	}
}

func TestBodyHashWithIgnoredFields(t *testing.T) {
	t.Parallel()
	const event = `{"a":{"n":1,"sent":1}}`
	g, hashed := newGuard(t), idemhttp.KeyFields("body:sha256")
	_, err := idemhttp.New(g, testScope, hashed, idemhttp.IgnoreFields("a.sent"))
	require.ErrorContains(t, err, `body:sha256 covers "a.sent"`)
	protect(t, g, echoEvent, hashed, idemhttp.IgnoreFields("query:sent", "host:*"))
	protect(t, g, echoEvent, idemhttp.KeyFields("id|body:sha256"), idemhttp.IgnoreFields("a.sent"))

	// The header gives the record the id and the fingerprint that it had on the rejected route.
	former := protect(t, g, echoEvent, idemhttp.KeyFields("header:X-Sum"), idemhttp.IgnoreFields("a.sent"))
	deliver(former, "/", event, "X-Sum", fmt.Sprintf("%x", sha256.Sum256([]byte(event))))
	require.Equal(t, idemhttp.StatusReplayed, deliver(protect(t, g, echoEvent, hashed), "/", event).said())
}
