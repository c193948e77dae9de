package idemhttp_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// The ids are a stored format.
func TestKeySyntax(t *testing.T) {
	t.Parallel()
	const nested = `{"a":[{"b":"x","c.d":"y","e/~":"z","f|g":"w"}]}`
	sum := func(s string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(s))) }
	for _, c := range []struct{ names, body, id string }{
		{"a[0].b", nested, "x"},
		{"$.a[0].b", nested, "x"},
		{".a[0].b", nested, "x"},
		{"$['a'][0]['b']", nested, "x"},
		{`a[0]["c.d"]`, nested, "y"},
		{`a[0]["f|g"]`, nested, "w"},
		{"/a/0/e~1~0", nested, "z"},
		{"$[1]", "[1,2]", "2"},
		{"$.e.@id", `<x><e id="1"/></x>`, "1"},

		{"a[0]", "a.0=1&a%5B0%5D=2", "2"},
		{"a[0]", `{"a":[1],"a[0]":2}`, "2"},
		{"a[", "a[=1", "1"},
		{"a|b", `{"a":1,"a|b":"2:"}`, "2:"},
		{"a|", `{"a|":1}`, "1"},
		{"id ok?", "id=1&ok=2&ok?=3", "1:3"},
		{"path:x", "path:x=1", "1"},
		{"form:id", "form:id=1", "1"},

		{"a|b", `{"a":"1:","b":2}`, "1%3A"},
		{"a|b", `{"a":null,"b":1}`, "1%#2"},
		{"a|b", `{"a":"1%#2"}`, "1%25#2"},
		{"a|b|query:q", `{"a":{}}`, "7%#3"},
		{"MsgId|MsgID", "<x><MsgID>1</MsgID></x>", "1%#2"},
		{"MsgId", "<x><MsgID>1</MsgID><MsgId>1</MsgId></x>", "1"},
		{"a? b?", "a=1", "1:"},
		{"a? b?", "b=1&A=2", ":1"},
		{"a b|c?", "a=1&c=2", "1:2%#2"},
		{"path:bot id", `{"id":1}`, "shop:1"},
		{"path:bot", "text", "shop"},
		{"body:sha256", "text\n", sum("text\n")},
		{"id|body:sha256", "text", sum("text") + "%#2"},
	} {
		g, mux := newGuard(t), http.NewServeMux()
		mux.Handle("/{bot}", protect(t, g, echoEvent, idemhttp.KeyFields(strings.Fields(c.names)...)))
		assert.Equal(t, idemhttp.StatusExecuted, deliver(mux, "/shop?q=7", c.body).said(), c)
		assert.Equal(t, idemhttp.StatusReplayed, deliver(mux, "/shop?q=7", c.body).said(), c)
		_, err := g.Store().Get(t.Context(), idem.Key{Scope: "test", ID: c.id})
		assert.NoError(t, err, c)
	}
}

func TestKeySyntaxWithoutValue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ names, body, problem string }{
		{"a|b", "c=1", idemhttp.ProblemKeyMissing},
		{"a? b?", "c=1", idemhttp.ProblemKeyMissing},
		{"a b?", "b=1", idemhttp.ProblemKeyMissing},
		{"path:bot", "text", idemhttp.ProblemKeyMissing},
		{"body:sha256", "\n", idemhttp.ProblemKeyMissing},
		{"a|b", "a=1&a=2&b=3", idemhttp.ProblemKeyInvalid},
		{"a b?", `{"a":1,"b":[2]}`, idemhttp.ProblemKeyInvalid},
	} {
		h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields(strings.Fields(c.names)...))
		assert.Equal(t, c.problem, deliver(h, "/", c.body).problem(t).Type, c)
	}
	for names, want := range map[string]string{
		"format:json": "add the field", "id format:json format:xml": "one format", "events.*.id": "events[*].id", "$.a[0": "is not a field",
	} {
		_, err := idemhttp.New(newGuard(t), testScope, idemhttp.KeyFields(strings.Fields(names)...))
		assert.ErrorContains(t, err, want)
	}
}

func TestBodyHashKeepsOverlappingBatches(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("body:sha256"), idemhttp.CompareFields(), idemhttp.Webhook(nil))
	assert.Equal(t, idemhttp.StatusExecuted, deliver(h, "/", `["A"]`).said())
	assert.Equal(t, idemhttp.StatusExecuted, deliver(h, "/", `["A","B"]`).said())
	assert.Equal(t, idemhttp.StatusReplayed, deliver(h, "/", gzipEvent(`["A"]`), "Content-Encoding", "gzip").said())
}

func TestComparedFieldSpellings(t *testing.T) {
	t.Parallel()
	event := func(sum, try int) string { return fmt.Sprintf(`{"id":1,"a":[{"sum":%d,"try":%d}]}`, sum, try) }
	for _, spelling := range []string{"a[0].%s", "$.a[0].%s", `a[0]["%s"]`, "/a/0/%s", "a[*].%s", "a[].%s"} {
		for _, option := range []idemhttp.Option{idemhttp.CompareFields(fmt.Sprintf(spelling, "sum")), idemhttp.IgnoreFields(fmt.Sprintf(spelling, "try"))} {
			h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("id"), option)
			deliver(h, "/", event(1, 1))
			assert.Equal(t, idemhttp.StatusReplayed, deliver(h, "/", event(1, 2)).said(), spelling)
			assert.Equal(t, idemhttp.StatusMismatch, deliver(h, "/", event(2, 1)).said(), spelling)

			deliver(h, "/", `{"id":2}`)
			assert.Equal(t, idemhttp.StatusMismatch, deliver(h, "/", `{"id":2,"a":[{"sum":1}]}`).said(), spelling)
		}
	}
}

// In a record without the part "field paths", a[0].sum selects what any other absent name selects.
func TestRecordsFromBeforeSpellingsReplay(t *testing.T) {
	t.Parallel()
	const event = `{"id":1,"a":[{"sum":1}],"try":1}`
	for _, option := range []func(...string) idemhttp.Option{idemhttp.CompareFields, idemhttp.IgnoreFields} {
		g, key := newGuard(t), idemhttp.KeyFields("id")
		deliver(protect(t, g, echoEvent, key, option("try", "absent")), "/", event)
		require.Equal(t, idemhttp.StatusReplayed, deliver(protect(t, g, echoEvent, key, option("try", "a[0].sum")), "/", event).said())
	}
}
