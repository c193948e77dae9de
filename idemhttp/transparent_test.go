package idemhttp_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// spoolAbove is a BodyMemory that sends some of the generated bodies to a file.
const spoolAbove = 600

func protectInMemory(t *testing.T, h http.Handler, opts ...idemhttp.Option) http.Handler {
	t.Helper()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "files", nil }, opts...)
	require.NoError(t, err)
	return protect(h)
}

// generatedCall is a request, and the response that the handler gives to it.
type generatedCall struct {
	method, target, contentType, body string
	length                            int64
	status                            int
	flush, trailer                    bool
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func generateCall(seed uint64) generatedCall {
	random := rand.New(rand.NewPCG(seed, 0))
	text := strings.Repeat("x", oneOf(random, 0, 1, spoolAbove, spoolAbove+1, random.IntN(9000)))
	content := oneOf(random,
		[2]string{"", text},
		[2]string{"application/octet-stream", "\x00\xff" + text},
		[2]string{"application/json", text}, // malformed or empty
		[2]string{"application/json", `{"b": 1.0, "a": "` + text + `"}`},
		[2]string{"application/x-www-form-urlencoded", "b=%31&a=" + text},
		[2]string{"multipart/form-data; boundary=B", "--B\r\nContent-Disposition: form-data; name=a\r\n\r\n" + text + "\r\n--B--\r\n"},
	)
	return generatedCall{
		method:      oneOf(random, http.MethodPost, http.MethodPatch),
		target:      oneOf(random, "/", "/files/a%2Fb", "/files/?b=2&a=1&b=1", "/files?%zz"),
		contentType: content[0],
		body:        content[1],
		length:      oneOf(random, int64(len(content[1])), 0, -1),
		status:      oneOf(random, 200, 201, 204, 400, 404, 500),
		flush:       oneOf(random, false, true),
		trailer:     oneOf(random, false, true),
	}
}

func (c generatedCall) request(t *testing.T, key string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), c.method, c.target, io.NopCloser(strings.NewReader(c.body)))
	require.NoError(t, err)
	r.Host, r.ContentLength = "files.test", c.length
	r.Header.Set(idemhttp.HeaderKey, key)
	if c.contentType != "" {
		r.Header.Set("Content-Type", c.contentType)
	}
	return r
}

func (c generatedCall) respond(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/plain")
	w.Header()["Link"] = []string{"</b>", "</a>"}
	w.Header().Set("Upload-Offset", strconv.Itoa(len(c.body)))
	if c.status == http.StatusNoContent {
		w.WriteHeader(c.status)
		return
	}
	if c.trailer {
		w.Header().Set("Trailer", "Checksum")
		defer w.Header().Set("Checksum", "1")
	}
	w.WriteHeader(c.status)
	if c.flush {
		_ = http.NewResponseController(w).Flush()
	}
	_, _ = io.WriteString(w, c.body)
}

type handlerView struct {
	method, host, target, body string
	header                     http.Header
	length                     int64
	encoding                   []string
	err                        error
}

type clientView struct {
	status          int
	header, trailer http.Header
	body            string
}

// viewResponse omits the headers that the middleware adds, and those that depend on timing or buffering.
func viewResponse(t *testing.T, res *http.Response) clientView {
	t.Helper()
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	require.NoError(t, res.Body.Close())
	for _, name := range []string{idemhttp.HeaderStatus, idemhttp.HeaderExpires, idemhttp.HeaderReplayed, "Date", "Content-Length"} {
		res.Header.Del(name)
	}
	return clientView{status: res.StatusCode, header: res.Header, trailer: res.Trailer, body: string(body)}
}

// connectBy returns a function that sends requests to h "directly", or through an "HTTP1" or "HTTP2" server.
func connectBy(t *testing.T, way string, h http.Handler) func(*http.Request) clientView {
	t.Helper()
	if way == "directly" {
		return func(r *http.Request) clientView {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return viewResponse(t, w.Result())
		}
	}
	server := httptest.NewUnstartedServer(h)
	server.EnableHTTP2 = way == "HTTP2"
	server.StartTLS()
	t.Cleanup(server.Close)
	return func(r *http.Request) clientView {
		r.URL.Scheme, r.URL.Host = "https", server.Listener.Addr().String()
		res, err := server.Client().Do(r)
		require.NoError(t, err)
		return viewResponse(t, res)
	}
}

// TestMiddlewareIsTransparent compares what a handler and its client see with and without the middleware.
// docs/http.md lists the intended differences.
func TestMiddlewareIsTransparent(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"directly", "HTTP1", "HTTP2"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			seen := make(chan handlerView, 4)
			handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, err := io.ReadAll(r.Body)
				seen <- handlerView{r.Method, r.Host, r.URL.String(), string(body), r.Header.Clone(), r.ContentLength, r.TransferEncoding, err}
				seed, _ := strconv.ParseUint(r.Header.Get(idemhttp.HeaderKey), 10, 64)
				generateCall(seed).respond(w)
			})
			plain := connectBy(t, way, handler)
			protected := connectBy(t, way, protectInMemory(t, handler, idemhttp.BodyMemory(spoolAbove)))
			for seed := range uint64(150) {
				c, key, which := generateCall(seed), strconv.FormatUint(seed, 10), fmt.Sprint("seed ", seed)
				want := plain(c.request(t, key))
				require.Equal(t, want, protected(c.request(t, key)), which)
				require.Len(t, seen, 2, which)
				without, with := <-seen, <-seen
				require.Equal(t, c.body, without.body, which)
				require.Equal(t, without, with, which)

				c.length = int64(len(c.body)) // a retry may declare its length differently
				want.header.Del("Trailer")
				want.trailer = nil
				require.Equal(t, want, protected(c.request(t, key)), "the replay of %s", which)

				c.body, c.length = "other", 0
				require.Equal(t, http.StatusUnprocessableEntity, protected(c.request(t, key)).status, which)
				require.Empty(t, seen, which)
			}
		})
	}
}
