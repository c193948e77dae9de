package proxy

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/callers"
)

// This file runs the same tables against the middleware and the proxy.

// lists are the settings of a route that the tables vary.
type lists struct {
	credentials, compare, ignore []string
	freeOn                       []int
}

type frontFunc func(t *testing.T, g *idem.Guard, l lists, service http.HandlerFunc) http.Handler

func middlewareFront(t *testing.T, g *idem.Guard, l lists, service http.HandlerFunc) http.Handler {
	t.Helper()
	opts := []idemhttp.Option{idemhttp.Credentials(l.credentials...), idemhttp.IgnoreFields(l.ignore...)}
	if l.compare != nil {
		opts = append(opts, idemhttp.CompareFields(l.compare...))
	}
	if l.freeOn != nil {
		opts = append(opts, idemhttp.FreeOn(l.freeOn...))
	}
	protect, err := idemhttp.New(g, scopeFunc("shop", ""), opts...)
	require.NoError(t, err)
	return protect(service)
}

func proxyFront(t *testing.T, g *idem.Guard, l lists, service http.HandlerFunc) http.Handler {
	t.Helper()
	upstream := httptest.NewServer(service)
	t.Cleanup(upstream.Close)
	var freeOn []string
	for _, status := range l.freeOn {
		freeOn = append(freeOn, strconv.Itoa(status))
	}
	route := "route POST /a"
	for name, list := range map[string][]string{"credentials": l.credentials, "compare-fields": l.compare, "ignore-fields": l.ignore, "free-on": freeOn} {
		if list != nil {
			route += " " + name + "=" + strings.Join(list, ",")
		}
	}
	h, err := NewHandler(g, configure(t, "to "+upstream.URL, "scope shop", route), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return h
}

func eachFront(t *testing.T, name string, test func(*testing.T, frontFunc)) {
	t.Helper()
	t.Run(name+"/middleware", func(t *testing.T) { test(t, middlewareFront) })
	t.Run(name+"/proxy", func(t *testing.T) { test(t, proxyFront) })
}

func postTo(h http.Handler, header http.Header, body string, state *tls.ConnectionState) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/a", strings.NewReader(cmp.Or(body, `{"id":1}`)))
	if r.TLS = state; header != nil {
		r.Header = header.Clone()
	}
	r.Header.Set(idemhttp.HeaderKey, "k")
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestCallersOfBothFronts(t *testing.T) {
	t.Parallel()
	eachFront(t, "credentials", func(t *testing.T, front frontFunc) {
		t.Helper()
		callers.Run(t, callers.Adapter{Certificates: true, Send: func(t *testing.T, g *idem.Guard, r callers.Request) string {
			t.Helper()
			h := front(t, g, lists{credentials: r.Credentials}, func(http.ResponseWriter, *http.Request) { r.Work() })
			w := postTo(h, r.Header, "", r.TLS)
			if w.Code == http.StatusUnauthorized {
				require.Contains(t, w.Body.String(), idemhttp.ProblemAnonymous)
				require.Equal(t, []string{`Credentials realm="idem"`}, w.Header().Values("WWW-Authenticate"))
				return callers.Unauthenticated
			}
			return w.Header().Get(idemhttp.HeaderStatus)
		}})
	})
}

func TestComparedHeaders(t *testing.T) {
	t.Parallel()
	type try struct {
		lists
		header http.Header
		body   string
	}
	with := func(l lists, name, value string) try { return try{lists: l, header: http.Header{name: {value}}} }
	comparing := func(names ...string) lists { return lists{compare: names} }
	ignoring := func(names ...string) lists { return lists{ignore: names} }
	var plain lists
	op, sum := comparing("header:x-op"), ignoring("header:Upload-Checksum")
	for name, tt := range map[string]struct {
		first, retry try
		differs      string // the part that a mismatch names, or "" for a replay
	}{
		"same":              {with(plain, "Upload-Concat", "partial"), with(plain, "Upload-Concat", "partial"), ""},
		"Upload-Concat":     {with(plain, "Upload-Concat", "partial"), with(plain, "Upload-Concat", "final;/a"), "headers"},
		"Content-Range":     {with(plain, "Content-Range", "bytes 0-7/16"), with(plain, "Content-Range", "bytes 8-15/16"), "headers"},
		"Destination":       {with(plain, "Destination", "/b"), with(plain, "Destination", "/c"), "headers"},
		"added":             {try{}, with(plain, "Destination", "/b"), "headers"},
		"removed":           {with(plain, "Destination", "/b"), try{}, "headers"},
		"other name":        {with(plain, "Upload-Length", "8"), with(plain, "Upload-Offset", "8"), "headers"},
		"retry counter":     {with(plain, "X-Retry-Count", "0"), with(plain, "X-Retry-Count", "1"), ""},
		"chosen fields":     {with(comparing("id"), "Destination", "/b"), with(comparing("id"), "Destination", "/c"), "headers"},
		"named":             {with(op, "X-Op", "a"), with(op, "X-Op", "b"), "headers"},
		"named, same":       {with(op, "X-Op", "a"), with(op, "X-Op", "a"), ""},
		"named, added":      {try{lists: op}, with(op, "X-Op", "b"), "headers"},
		"named, other body": {try{lists: op}, try{lists: op, body: `{"id":2}`}, "/id"},
		"named by prefix":   {with(comparing("header:X-*"), "X-Op", "a"), with(comparing("header:X-*"), "X-Op", "b"), "headers"},
		"named with field":  {try{lists: comparing("id", "header:X-Op")}, try{lists: comparing("id", "header:X-Op"), body: `{"id":1,"n":2}`}, ""},
		"named later":       {with(plain, "X-Op", "a"), with(op, "X-Op", "a"), ""},
		"ignored":           {with(sum, "Upload-Checksum", "a"), with(sum, "Upload-Checksum", "b"), ""},
		"not ignored":       {with(sum, "Upload-Offset", "0"), with(sum, "Upload-Offset", "8"), "headers"},
		"ignored by prefix": {with(ignoring("header:upload-*"), "Upload-Offset", "0"), try{lists: ignoring("header:upload-*")}, ""},
		"ignored later":     {with(plain, "Upload-Checksum", "a"), with(sum, "Upload-Checksum", "a"), ""},
	} {
		eachFront(t, name, func(t *testing.T, front frontFunc) {
			t.Helper()
			var runs atomic.Int64
			g, service := newGuard(t), func(http.ResponseWriter, *http.Request) { runs.Add(1) }
			postTo(front(t, g, tt.first.lists, service), tt.first.header, tt.first.body, nil)
			w := postTo(front(t, g, tt.retry.lists, service), tt.retry.header, tt.retry.body, nil)
			require.EqualValues(t, 1, runs.Load())
			if tt.differs == "" {
				require.Equal(t, "replayed", w.Header().Get(idemhttp.HeaderStatus))
			} else {
				require.Contains(t, w.Body.String(), `"parts":["`+tt.differs+`"]`)
			}
		})
	}
}

// Some rate limiters add Retry-After to every response.
func TestRetryAfterReleasesOnlyAListedStatus(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		status     int
		retryAfter string
		freeOn     []int
		runs       int64
	}{
		"400":             {400, "1", nil, 1},
		"402":             {402, "1", nil, 1},
		"409":             {409, "1", nil, 1},
		"423":             {423, "1", nil, 1},
		"408":             {408, "1", nil, 2},
		"408 without it":  {408, "", nil, 1},
		"429":             {429, "1", nil, 2},
		"503":             {503, "1", nil, 2},
		"202":             {202, "1", nil, 1},
		"303":             {303, "1", nil, 1},
		"500":             {500, "1", nil, 1},
		"a list with 429": {409, "1", []int{400, 429}, 1},
		"a list with 409": {409, "1", []int{409}, 2},
	} {
		eachFront(t, name, func(t *testing.T, front frontFunc) {
			t.Helper()
			var runs atomic.Int64
			h := front(t, newGuard(t), lists{freeOn: tt.freeOn}, func(w http.ResponseWriter, _ *http.Request) {
				if runs.Add(1) > 1 {
					return
				}
				if tt.retryAfter != "" {
					w.Header().Set("Retry-After", tt.retryAfter)
				}
				w.WriteHeader(tt.status)
			})
			for range 3 {
				postTo(h, nil, "", nil)
			}
			require.Equal(t, tt.runs, runs.Load())
		})
	}
}
