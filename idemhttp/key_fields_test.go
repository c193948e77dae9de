package idemhttp_test

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// deliver posts an event. Headers are given as name, value, …
func deliver(h http.Handler, target, body string, headers ...string) answer {
	r, w := httptest.NewRequest(http.MethodPost, target, strings.NewReader(body)), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	h.ServeHTTP(w, r)
	return answer{status: w.Code, header: w.Header(), body: w.Body.String()}
}

func echoEvent(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }

func gzipEvent(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

// The ids are a stored format.
func TestKeyFields(t *testing.T) {
	t.Parallel()
	hash := func(s string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(s))) }
	long, gzipped := strings.Repeat("x", 256), []string{"Content-Encoding", "gzip"}
	for name, c := range map[string]struct {
		fields, body, id string
		headers          []string
	}{
		"nested":         {"a.1.id", "\ufeff" + `{ "a" : [ 0 , { "id" : "\u00e9:1" } ] }`, "é:1", nil},
		"large number":   {"id", `{"id": 1234567890123456789012345 }`, "1234567890123456789012345", nil},
		"other flaws":    {"id", `{"t":"\ud83d","t":"` + "\xff" + `","id":"a"}`, "a", nil},
		"spooled":        {"id", `{"t":"` + strings.Repeat(long, 300) + `","id":"a"}`, "a", nil},
		"GBK form":       {"id", "subject=%B2%E2\xca\xd4;5%&id=a+b\r\n", "a b", []string{"Content-Type", "application/x-www-form-urlencoded; charset=GBK"}},
		"GBK id":         {"id", "id=%B2%E2", hash("\xb2\xe2"), nil},
		"GBK XML":        {"id", `<?xml version="1.0" encoding="GBK"?><xml><t>` + "\xb2\xe2</t><id>\n<![CDATA[a<]]>&amp;\n</id></xml>", "a<&", nil},
		"attribute":      {"e.@id e", `<r xmlns:n="u"><n:e id="a">b</n:e></r>`, "a:b", nil},
		"long":           {"id", "id=" + long, hash(long), nil},
		"like a hash":    {"id", "id=" + hash(long), hash(hash(long)), nil},
		"composite":      {"a b", `{"a":"1:2","b":"%3A"}`, "1%3A2:%253A", nil},
		"outside a body": {"query:data.id header:x-topic", "text", "7:paid", []string{"X-Topic", "paid"}},
		"gzip":           {"id", gzipEvent(`{"id":"a"}`), "a", gzipped},
		"decompressed":   {"id", `{"id":"a"}`, "a", gzipped},
		"mislabeled":     {"id", `{"id":"a","t":"=&b=c"}`, "a", []string{"Content-Type", "application/x-www-form-urlencoded"}},

		"XML control":           {"id", "<x><t a='\x01'>\x00\uffff<![CDATA[\x1d]]></t><id>a</id></x>", "a", nil},
		"XML reference":         {"id", "<x><t a='&#1;'>&#x8;&#0027;</t><id>&#x61;</id></x>", "a", nil},
		"XML control in GBK":    {"id", "<x><t>\xb2\xe2\x08</t><id>a</id></x>", "a", nil},
		"XML control in the id": {"id", "<x><id>a\x08&#x8;&#8;</id></x>", hash("a\b\b\b"), nil},
		"XML control in @id":    {"@id", "<x id='a\x08&#xB;'/>", hash("a\b\v"), nil},
		"XML like a reference":  {"id", "<x><t>\x08</t><id>&amp;#8;<![CDATA[&#x8;&#]]></id></x>", "&#8;&#x8;&#", nil},
		"XML like a mask":       {"id", "<x><t>\x08</t><id>\x7f08&#127;</id></x>", hash("\x7f08\x7f"), nil},
		"XML with another key":  {"id|header:x-id", "<x><t>\x08</t><id>a</id></x>", "h%#2", []string{"X-Id", "h"}},

		"multipart": {
			"id", "--b\r\nContent-Disposition: form-data; name=id\r\n\r\na\r\n--b--\r\n", "a",
			[]string{"Content-Type", "multipart/form-data; boundary=b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuard(t)
			h := protect(t, g, echoEvent, idemhttp.KeyFields(strings.Fields(c.fields)...))
			for _, want := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
				got := deliver(h, "/?id=other&data=x&data.id=7", c.body, c.headers...)
				require.Equal(t, c.body, got.body)
				require.Equal(t, want, got.said())
			}
			_, err := g.Store().Get(t.Context(), idem.Key{Scope: "test", ID: c.id})
			require.NoError(t, err)
		})
	}
}

func TestMissingAndUnreadableKeyFields(t *testing.T) {
	t.Parallel()
	required := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("id"))
	optional := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("id"), idemhttp.MissingKey(idemhttp.Allow), idemhttp.MaxBody(1<<20))
	for _, body := range []string{"", `{"challenge":"c"}`, `{"id":null}`, `{"id":""}`, "a=b", "<x><id/></x>"} {
		assert.Equal(t, idemhttp.ProblemKeyMissing, deliver(required, "/", body).problem(t).Type)
		got := deliver(optional, "/", body)
		assert.Equal(t, body, got.body)
		assert.Equal(t, idemhttp.StatusIgnored, got.said())
	}
	for i, body := range []string{
		`{"id":1,"\u0069d":2}`, `{"id":1,"ID":2}`, `{"Id":1}`, `{"id":[1]}`, `{"id":"\ud800"}`, `{"id":1}{}`, "id=1&%69d=2", "text", "\xff\xfe{\x00=\x00",
		"<x><id>1</id><id>2</id></x>", "<x><id>1<b/></id></x>", "<x/><x/>", "<x><id>1</id>", `<!DOCTYPE x [<!ENTITY e "1">]><x><id>&e;</id></x>`,
		"<x><i\x08d>1</i\x08d></x>", "<x><id>1&#8</id></x>", "<x><id>1</id>\x08", "<\x00x\x00/\x00>\x00",
		strings.Repeat("<a>", 129) + strings.Repeat("</a>", 129), strings.Repeat("a=&", 100_001),
		"[" + strings.Repeat("0,", 100_000) + "0]", "<x>" + strings.Repeat("<a/>", 100_000) + "</x>",
	} {
		assert.Equal(t, idemhttp.ProblemKeyInvalid, deliver(required, "/", body).problem(t).Type, i)
		assert.Equal(t, body, deliver(optional, "/", body).body, i)
	}
	for _, media := range []string{"application/x-www-form-urlencoded", "multipart/form-data; boundary=b"} {
		for _, body := range []string{`{"id":"a","t":"=&id=b&"}`, `{"t":"=&id=b&"}`} {
			assert.Equal(t, idemhttp.ProblemKeyInvalid, deliver(required, "/", body, "Content-Type", media).problem(t).Type)
		}
	}
	got := deliver(optional, "/", gzipEvent("id="+strings.Repeat("a", 1<<20)), "Content-Encoding", "gzip")
	assert.Equal(t, idemhttp.ProblemBodyTooLarge, got.problem(t).Type)
}

// Releases stored the fingerprint of the whole body if the key did not depend on reading such XML.
func TestXMLControlCharacterInFingerprint(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]int{
		"id": http.StatusOK, "header:x-id": http.StatusUnprocessableEntity, "id|header:x-id": http.StatusUnprocessableEntity,
	} {
		h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields(key), idemhttp.IgnoreFields("try"))
		send := func(text string, try int) answer {
			return deliver(h, "/", fmt.Sprintf("<x><id>a</id><t>%s</t><try>%d</try></x>", text, try), "X-Id", "a")
		}
		assert.Equal(t, idemhttp.StatusExecuted, send("\x08", 1).said(), key)
		assert.Equal(t, idemhttp.StatusReplayed, send("\x08", 1).said(), key)
		assert.Equal(t, want, send("\x08", 2).status, key)
		assert.Equal(t, http.StatusUnprocessableEntity, send("\x1d", 1).status, key)
	}
}

func TestChosenFields(t *testing.T) {
	t.Parallel()
	ignore, only := idemhttp.IgnoreFields("try", "m.try", "query:sign"), idemhttp.CompareFields("m.sum", "query:id")
	for _, c := range []struct {
		option                    idemhttp.Option
		first, retry, other, part string
	}{
		{ignore, `{"sum":1,"try":1}`, `{"try":2,"m":{"try":2},"sum":1.0}`, `{"sum":"1","try":3}`, "field sum"},
		{ignore, `{"m":[{"a":1,"try":1},2]}`, `{"m":[{"a":1},2]}`, `{"m":[2,{"a":1}]}`, "field m"},
		{ignore, "t=%B2&try=1", "try=2&t=%b2", "t=%B3", "field t"},
		{ignore, "<x><a>1</a><try>1</try></x>", "<x> <a><![CDATA[1]]></a> </x>", `<x><a b="">1</a></x>`, "field a"},
		{ignore, "text", "text", "other", "body"},
		{only, `{"m":{"sum":1,"a":1}}`, `{"m":{"sum":1},"b":2}`, `{"m":{"sum":1,"SUM":2}}`, "field m"},
		{only, `{"m":[[{"sum":1}]]}`, `{"m":[[{"sum":1}]],"b":2}`, `{"m":[[{"sum":2}]]}`, "field m"},
	} {
		g, key := newGuard(t), idemhttp.KeyFields("query:id")
		h := protect(t, g, echoEvent, key, c.option)
		assert.Equal(t, c.first, deliver(h, "/?id=1&sign=a", c.first).body)
		assert.Equal(t, c.first, deliver(h, "/?sign=b&id=1", c.retry).body)
		assert.Equal(t, []string{c.part}, deliver(h, "/?id=1", c.other).problem(t).Parts)

		deliver(protect(t, g, echoEvent, key), "/?id=2", c.first)
		assert.Equal(t, idemhttp.StatusReplayed, deliver(h, "/?id=2", c.first).said(), "a record from before the option")
		assert.Equal(t, idemhttp.StatusMismatch, deliver(h, "/?id=2", c.other).said())

		h = protect(t, g, echoEvent, key, idemhttp.CompareFields())
		deliver(h, "/?id=3", c.first)
		assert.Equal(t, c.first, deliver(h, "/?id=3&a=b", c.other).body)
	}
}

func TestInvalidFieldNames(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "a..b", "$.", "/", "a,b", "a.*", "query:", "header:a b"} {
		for _, option := range []func(...string) idemhttp.Option{idemhttp.KeyFields, idemhttp.CompareFields, idemhttp.IgnoreFields} {
			_, err := idemhttp.New(newGuard(t), testScope, option(name))
			require.ErrorContains(t, err, "Fields: ", name)
		}
	}
}
