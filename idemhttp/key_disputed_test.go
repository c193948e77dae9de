package idemhttp_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// hook is a webhook route whose service answers every request with 200.
func hook(t *testing.T, missing idemhttp.Missing, names ...string) http.Handler {
	t.Helper()
	return protect(t, newGuard(t), echoEvent, idemhttp.KeyFields(names...), idemhttp.CompareFields(), idemhttp.Webhook(nil), idemhttp.MissingKey(missing))
}

func labeled(contentType string, more ...string) []string {
	return append([]string{"Content-Type", contentType}, more...)
}

// otherReading is a request that has the id Ev2, and that a service may not read as that event.
type otherReading struct {
	query, body string
	headers     []string
}

func checkEventSurvives(t *testing.T, others map[string]otherReading, names ...string) {
	t.Helper()
	const event = `{"type":"event_callback","event_id":"Ev2","text":"a&ssl_check=1&b"}`
	for name, c := range others {
		for _, missing := range []idemhttp.Missing{idemhttp.Require, idemhttp.Allow} {
			h := hook(t, missing, names...)
			want := map[idemhttp.Missing]int{idemhttp.Require: http.StatusBadRequest, idemhttp.Allow: http.StatusOK}[missing]
			assert.Equal(t, want, deliver(h, "/?"+c.query, c.body, c.headers...).status, name)
			for _, status := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
				assert.Equal(t, status, deliver(h, "/", event, labeled("application/json; charset=utf-8")...).said(), name)
			}
		}
	}
}

func TestSlackProbesClaimNoID(t *testing.T) {
	t.Parallel()
	const polyglot = `{"event_id":"Ev2","x":"&ssl_check=1&"}`
	checkEventSurvives(t, map[string]otherReading{
		"form":             {"", "ssl_check=1&event_id=Ev2", labeled(urlencoded)},
		"escaped":          {"", "ssl%5Fcheck=yes&event_id=Ev2", labeled("text/plain")},
		"payload":          {"", `event_id=Ev2&payload={"ssl_check":"1"}`, labeled(urlencoded)},
		"JSON":             {"", `{"ssl_check":"0","ssl_check":"1","event_id":"Ev2"}`, labeled("application/json")},
		"url_verification": {"", `{"type":"url_verification","event_id":"Ev2"}`, labeled("application/json")},
		"JSON as a form":   {"", polyglot, labeled(urlencoded)},
		"leading space":    {"", " " + polyglot, labeled("application/json; charset=utf-8")},
		"two labels":       {"", polyglot, labeled("application/json", "Content-Type", urlencoded)},
		"XML as a form":    {"", "<x><event_id>Ev2</event_id><!--&ssl_check=1&--></x>", labeled("text/xml")},
		"compressed":       {"", gzipEvent("ssl_check=1&event_id=Ev2"), labeled(urlencoded, "Content-Encoding", "gzip")},
	}, "event_id")

	other := hook(t, idemhttp.Require, "id")
	assert.Equal(t, idemhttp.StatusExecuted, deliver(other, "/", "id=1&ssl_check=1").said(), "another sender's field")
}

func TestDeclaredFormat(t *testing.T) {
	t.Parallel()
	const event = `{"event_id":"Ev2"}`
	checkEventSurvives(t, map[string]otherReading{
		"form":            {"", "event_id=Ev2", labeled(urlencoded)},
		"form as JSON":    {"", "event_id=Ev2", labeled("application/json")},
		"XML":             {"", "<x><event_id>Ev2</event_id></x>", labeled("text/xml")},
		"JSON as a form":  {"", event, labeled(urlencoded)},
		"JSON as a part":  {"", event, labeled("multipart/form-data; boundary=b")},
		"no label":        {"", event, nil},
		"two labels":      {"", event, labeled("application/json", "Content-Type", "text/plain")},
		"charset":         {"", event, labeled("application/json; charset=UTF-7")},
		"coding":          {"", event, labeled("application/json", "Content-Encoding", "br")},
		"query":           {"event_id=Ev1", event, labeled("application/json")},
		"trailing data":   {"", event + "{}", labeled("application/json")},
		"repeated":        {"", `{"event_id":"Ev2","event_id":"Ev1"}`, labeled("application/json")},
		"in another case": {"", `{"event_id":"Ev2","EVENT_ID":"Ev1"}`, labeled("application/json")},
	}, "event_id", "format:json")

	for _, c := range []struct{ format, body, label string }{
		{"json", `{"id":1}`, "application/cloudevents+json"},
		{"xml", "<x><id>1</id></x>", "text/xml"},
		{"form", "id=1", urlencoded + "; text/html; charset=GBK"},
		{"form", "--b\r\nContent-Disposition: form-data; name=id\r\n\r\n1\r\n--b--\r\n", "multipart/form-data; boundary=b"},
	} {
		g := newGuard(t)
		deliver(protect(t, g, echoEvent, idemhttp.KeyFields("id")), "/?id=1", c.body, labeled(c.label)...)
		declared := protect(t, g, echoEvent, idemhttp.KeyFields("id", "format:"+c.format))
		assert.Equal(t, idemhttp.StatusReplayed, deliver(declared, "/?id=1", c.body, labeled(c.label)...).said(), c)
	}
	byQuery := hook(t, idemhttp.Require, "query:id", "format:form")
	assert.Equal(t, idemhttp.ProblemKeyInvalid, deliver(byQuery, "/?id=2", "id=1", labeled(urlencoded)...).problem(t).Type)
}

func TestOptionalKeyNeverRejects(t *testing.T) {
	t.Parallel()
	const unprotected, deduplicated = idemhttp.StatusIgnored, idemhttp.StatusReplayed
	for body, duplicate := range map[string]idemhttp.Status{
		"<x><ID>1</ID></x>": unprotected, `{"id":{"a":1}}`: unprotected, `{"id":`: unprotected, "ping": unprotected,
		`{"id":1,"ID":2}`: deduplicated, "id=1&id=1": deduplicated, `{"id":"\ud800"}`: deduplicated,
	} {
		h := hook(t, idemhttp.Allow, "id")
		assert.Equal(t, body, deliver(h, "/", body).body)
		assert.Equal(t, duplicate, deliver(h, "/", body).said(), body)
		assert.Equal(t, idemhttp.StatusExecuted, deliver(h, "/", "id=1").said(), body)
	}

	h := hook(t, idemhttp.Allow, "header:Id", "query:id")
	for _, want := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
		assert.Equal(t, want, deliver(h, "/?id=1", "", "Id", "1", "Id", "2").said())
		assert.Equal(t, want, deliver(h, "/?id=1", "", "Id", "1", "Id", "3").said())
		assert.Equal(t, want, deliver(h, "/?id=2", "", "Id", "1", "Id", "3").said())
	}
}

func TestRelabeledCopyDoesNotRunAgain(t *testing.T) {
	t.Parallel()
	h := hook(t, idemhttp.Allow, "id")
	deliver(h, "/", `{"id":"a"}`)
	for _, c := range []struct{ body, label string }{
		{`{"id":"a"}`, "multipart/form-data; boundary=b"},
		{`{"t":"=&id=a&"}`, urlencoded},
		{`{"id":"b","t":"=&id=a&"}`, urlencoded},
		{`{=&id=a`, urlencoded},
	} {
		assert.Equal(t, idemhttp.StatusReplayed, deliver(h, "/", c.body, labeled(c.label)...).said(), c)
	}
}

// The id is a stored format.
func TestAmbiguousID(t *testing.T) {
	t.Parallel()
	g, body := newGuard(t), sha256.Sum256([]byte("text"))
	deliver(protect(t, g, echoEvent, idemhttp.KeyFields("query:id"), idemhttp.MissingKey(idemhttp.Allow)), "/?id=1&id=2", "text")
	id := fmt.Sprintf("sha256:ambiguous:%x", sha256.Sum256([]byte("\x02\x20"+string(body[:])+"\x09id=1&id=2")))
	_, err := g.Store().Get(t.Context(), idem.Key{Scope: "test", ID: id})
	assert.NoError(t, err)
}

func TestOptionalWebhookHeaderNeverRejects(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), echoEvent, idemhttp.KeyHeader("Id"), idemhttp.Webhook(nil), idemhttp.MissingKey(idemhttp.Allow))
	for _, want := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
		assert.Equal(t, want, deliver(h, "/", "a", "Id", "订单").said())
		assert.Equal(t, want, deliver(h, "/", "a", "Id", "1", "Id", "2").said())
		assert.Equal(t, "a", deliver(h, "/", "a", "Id", "").body)
	}
}
