package idemhttp_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const largestBody = 10 << 20 // the default of MaxBody

// filled returns a body of almost the largest size, which repeats unit between head and tail.
// A # in unit is replaced by a number that is different each time.
func filled(head, unit, tail string) func() []byte {
	return func() []byte {
		b, room := append(make([]byte, 0, largestBody), head...), largestBody-len(tail)-4096 // within the header limit of mime/multipart
		before, after, numbered := strings.Cut(unit, "#")
		if !numbered {
			b = append(b, strings.Repeat(unit, (room-len(b))/len(unit))...)
		}
		for n := int64(1 << 24); numbered && len(b) < room; n++ {
			b = append(strconv.AppendInt(append(b, before...), n, 36), after...)
		}
		return append(b, tail...)
	}
}

func compressed(coding string, body []byte) []byte {
	var b bytes.Buffer
	w := io.WriteCloser(gzip.NewWriter(&b))
	if coding == "deflate" {
		w = zlib.NewWriter(&b)
	}
	_, _ = w.Write(body) // a buffer does not fail
	_ = w.Close()
	return b.Bytes()
}

func bodyRequest(contentType, coding string, body []byte) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(body))
	r.Header = http.Header{"Content-Type": {contentType}, idemhttp.HeaderKey: {"k"}}
	if coding != "" {
		r.Header.Set("Content-Encoding", coding)
	}
	return r
}

// TestBodyParsersBoundMemory sends the costliest bodies of each format to each use of a parser. The cap is on all that a
// request allocates, which bounds its peak whenever the collector runs. The test is not parallel: it measures the process.
func TestBodyParsersBoundMemory(t *testing.T) {
	needs.Time(t)
	if raceDetector {
		t.Skip("the race detector changes what is allocated: sync.Pool drops items at random, and slices.Grow allocates twice")
	}
	const (
		jsonType, xmlType, multipartType = "application/json", "text/xml", "multipart/form-data; boundary=b"
		part, lastPart                   = "--b\r\nContent-Disposition: form-data; name=id", "\r\n\r\n1\r\n--b--\r\n"
	)
	bomb := func() []byte { return make([]byte, 2*largestBody) }
	tests := []struct {
		name, contentType, coding string
		body                      func() []byte
		hasKey                    bool
		times                     uint64 // the cap, in bodies of the largest size
	}{
		{"XML attributes", xmlType, "", filled("<x ", `a=""`, "/>"), false, 2},
		{"XML attributes, gzip", jsonType, "gzip", filled("<x ", `a=""`, "/>"), false, 2},
		{"XML attributes that hide the tag's end", xmlType, "deflate", filled("<x><y/><x ", `a='>"'`, "/></x>"), false, 2},
		{"XML namespaces", xmlType, "", filled("<x ", `xmlns:a#="u" `, "/>"), false, 2},
		{"XML elements", xmlType, "", filled("<x>", "<a/>", "</x>"), false, 9},
		{"XML nesting", xmlType, "", filled("", "<a>", ""), false, 2},
		{"XML text, nested", xmlType, "", filled("<x><id>1</id>"+strings.Repeat("<a>", 120), "t", strings.Repeat("</a>", 120)+"</x>"), true, 9},
		{"XML control characters", xmlType, "", filled("<x><id>1</id>", "\b", "</x>"), false, 9},
		{"XML text with a control character", xmlType, "", filled("<x><id>1</id>\b", "t", "</x>"), true, 12},
		{"XML text, Latin-1", xmlType, "", filled("<x><id>1</id>", "\xe9", "</x>"), true, 18},
		{"JSON fields", jsonType, "", filled("{", `"#":0,`, `"id":1}`), false, 9},
		{"JSON fields, repeated", jsonType, "", filled("{", `"":0,`, `"id":1}`), false, 10},
		{"JSON fields, nested", jsonType, "", filled(`{"id":1,"a":{`, `"#":0,`, `"":0}}`), true, 9},
		{"JSON elements", jsonType, "", filled("[", "0,", "0]"), false, 4},
		{"JSON numbers that expand", jsonType, "", filled(`{"id":1,"a":[`, "1e20,", "0]}"), true, 8},
		{"JSON escapes", jsonType, "", filled(`{"id":1,"a":"`, `text\n`, `"}`), true, 6},
		{"JSON nesting", jsonType, "", filled("", "[", ""), false, 4},
		{"form fields", urlencoded, "", filled("", "#=1&", "id=1"), false, 6},
		{"form separators", urlencoded, "", filled("", "&", "id=1"), true, 4},
		{"form escapes", urlencoded, "", filled("id=1&a=", "+", ""), true, 9},
		{"multipart parts", multipartType, "", filled("", "--b\r\n\r\n\r\n", part+lastPart), false, 14},
		{"multipart headers", multipartType, "", filled(part, "\r\nA#:", lastPart), false, 4},
		{"multipart parameters", multipartType, "", filled(part, ";a#=1", lastPart), false, 14},
		{"multipart type parameters", multipartType, "", filled(part+"\r\nContent-Type: a/b", ";a#=1", lastPart), true, 14},
		{"multipart content", multipartType, "", filled(part+"2\r\n\r\n", "t", "\r\n"+part+lastPart), true, 5},
		{"gzip over the limit", jsonType, "gzip", bomb, false, 1},
		{"deflate over the limit", jsonType, "deflate", bomb, false, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			body, limit := tt.body(), tt.times*largestBody
			if tt.coding != "" {
				body = compressed(tt.coding, body)
			}
			for use, opts := range map[string][]idemhttp.Option{
				"whole":  nil,
				"chosen": {idemhttp.IgnoreFields("sign")},
				"key":    {idemhttp.KeyFields("id"), idemhttp.CompareFields()},
			} {
				ran := false
				h := protect(t, newGuard(t), func(http.ResponseWriter, *http.Request) { ran = true }, opts...)
				r := bodyRequest(tt.contentType, tt.coding, body)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				h.ServeHTTP(httptest.NewRecorder(), r)
				runtime.ReadMemStats(&after)
				assert.LessOrEqual(t, after.TotalAlloc-before.TotalAlloc, limit, use)
				assert.Equal(t, use != "key" || tt.hasKey, ran, use)
			}
		})
	}
}

// TestRunningRequestsDoNotKeepParsedBodies: only a few bodies are parsed at a time, but any number of handlers can run.
func TestRunningRequestsDoNotKeepParsedBodies(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	body := filled(`{"a":"`, "t", `"}`)()
	for coding, opts := range map[string][]idemhttp.Option{"": nil, "gzip": {idemhttp.IgnoreFields("sign")}} {
		r := bodyRequest("application/json", coding, body)
		if coding != "" {
			r = bodyRequest("application/json", coding, compressed(coding, body))
		}
		var during int64
		h := protect(t, newGuard(t), func(http.ResponseWriter, *http.Request) { during = live() }, opts...)
		before := live()
		h.ServeHTTP(httptest.NewRecorder(), r)
		require.NotZero(t, during)
		require.Less(t, during-before, int64(largestBody/2), coding)
	}
	runtime.KeepAlive(body)
}
