package idemhttp_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// withoutLength returns a request whose ContentLength is 0, whatever its body holds.
func withoutLength(t *testing.T, contentType, body string) *http.Request {
	t.Helper()
	return generatedCall{method: http.MethodPost, target: "/", contentType: contentType, body: body}.request(t, "k")
}

// collectBodies returns a handler and the bodies that it has received.
func collectBodies() (http.Handler, chan string) {
	bodies := make(chan string, 10)
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
	}), bodies
}

func TestBodyWithoutLengthArrives(t *testing.T) {
	t.Parallel()
	const body = `{"id": "1"}`
	handler, bodies := collectBodies()
	for name, h := range map[string]http.Handler{
		"key in the body": protectInMemory(t, handler, idemhttp.KeyFields("id")),
		"no key":          protectInMemory(t, handler, idemhttp.KeyFields("other"), idemhttp.MissingKey(idemhttp.Allow)),
		"NewProxy":        protectInMemory(t, newProxy(t, start(t, handler).URL)),
	} {
		require.Equal(t, http.StatusOK, connectBy(t, "directly", h)(withoutLength(t, "application/json", body)).status, name)
		require.Len(t, bodies, 1, name)
		require.Equal(t, body, <-bodies, name)
	}
}

func TestBodyWhoseReadPanics(t *testing.T) {
	t.Parallel()
	brokenAfter := func(text string) io.ReadCloser { return io.NopCloser(io.MultiReader(strings.NewReader(text), nil)) }
	for name, tt := range map[string]struct {
		body                   func() io.ReadCloser
		length                 int64
		reads, reached, panics bool
	}{
		"nil and unused":      {reached: true},
		"nil and read":        {reads: true, reached: true, panics: true},
		"nil with a length":   {length: 4, panics: true},
		"nil, unknown length": {length: -1, panics: true},
		"broken and read":     {body: func() io.ReadCloser { return brokenAfter("") }, reads: true, reached: true, panics: true},
		"broken after a byte": {body: func() io.ReadCloser { return brokenAfter("a") }, panics: true},
	} {
		for way, opts := range map[string][]idemhttp.Option{
			"key in the header": nil,
			"no key":            {idemhttp.KeyFields("id"), idemhttp.MissingKey(idemhttp.Allow)},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				reached := false
				h := http.MaxBytesHandler(protectInMemory(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					reached = true
					if tt.reads {
						_, _ = io.Copy(io.Discard, r.Body)
					}
				}), opts...), 1<<20)
				w, r := httptest.NewRecorder(), withoutLength(t, "application/json", "")
				r.Body, r.ContentLength = nil, tt.length
				if tt.body != nil {
					r.Body = tt.body()
				}
				if tt.panics {
					require.PanicsWithError(t, "runtime error: invalid memory address or nil pointer dereference", func() { h.ServeHTTP(w, r) })
				} else {
					h.ServeHTTP(w, r)
					require.Equal(t, http.StatusOK, w.Code)
				}
				require.Equal(t, tt.reached, reached)
			})
		}
	}
}

func TestProxyForwardsNoBrokenBody(t *testing.T) {
	t.Parallel()
	handler, bodies := collectBodies()
	proxy := protectInMemory(t, newProxy(t, start(t, handler).URL))
	r := withoutLength(t, "", "")
	r.Body = io.NopCloser(io.MultiReader(nil, strings.NewReader("text")))
	require.Panics(t, func() { proxy.ServeHTTP(httptest.NewRecorder(), r) })
	require.Empty(t, bodies)
}

type readDeadlines struct {
	http.ResponseWriter
	set []time.Time
}

func (w *readDeadlines) SetReadDeadline(at time.Time) error {
	w.set = append(w.set, at)
	return nil
}

func TestBodyWithoutLengthIsLimited(t *testing.T) {
	t.Parallel()
	handler, bodies := collectBodies()
	h := protectInMemory(t, handler, idemhttp.MaxBody(3))
	send := connectBy(t, "directly", h)
	require.Equal(t, http.StatusRequestEntityTooLarge, send(withoutLength(t, "", "four")).status)
	truncated := withoutLength(t, "", "")
	truncated.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	require.Equal(t, http.StatusBadRequest, send(truncated).status)
	require.Empty(t, bodies)

	w := &readDeadlines{ResponseWriter: httptest.NewRecorder()}
	h.ServeHTTP(w, withoutLength(t, "", "one"))
	require.Len(t, w.set, 2, "BodyTimeout is set and then cleared")
	require.NotZero(t, w.set[0])
	require.Zero(t, w.set[1])
}

// An older record can show any request with a ContentLength of 0 as a nil body. A retry that has
// content must not get that response, because the handler never saw the content.
func TestEmptyBodiesShareAFingerprint(t *testing.T) {
	t.Parallel()
	for _, contentType := range []string{"", "application/json", "application/xml", "application/x-www-form-urlencoded", "multipart/form-data; boundary=B"} {
		handler, bodies := collectBodies()
		send := connectBy(t, "directly", protectInMemory(t, handler))
		for _, empty := range []io.ReadCloser{nil, http.NoBody, io.NopCloser(strings.NewReader("")), http.MaxBytesReader(nil, nil, 1)} {
			r := withoutLength(t, contentType, "")
			r.Body = empty
			require.Equal(t, http.StatusOK, send(r).status, contentType)
		}
		require.Equal(t, http.StatusUnprocessableEntity, send(withoutLength(t, contentType, "a=1")).status, contentType)
		require.Len(t, bodies, 1, contentType)
	}
}
