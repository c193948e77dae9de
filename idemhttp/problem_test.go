package idemhttp_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// TestProblemsAreErrors: clients that look for a member "error" find one in every
// problem, with a code that is part of its type.
func TestProblemsAreErrors(t *testing.T) {
	t.Parallel()
	server := serve(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Idempotency-Key"), "unknown") {
			idemhttp.Fail(r.Context(), idem.Unknown(errors.New("timeout")))
		}
	}, idemhttp.StoreBody(idemhttp.Never), idemhttp.MaxBody(100))
	post(t, server, "/", "k", "{}")
	post(t, server, "/", "unknown", "{}")
	for code, a := range map[string]answer{
		"key-missing":       post(t, server, "/", "", "{}"),
		"key-invalid":       post(t, server, "/", "a,b", "{}"),
		"body-too-large":    post(t, server, "/", "l", strings.Repeat("x", 101)),
		"mismatch":          post(t, server, "/", "k", `{"amount":1}`),
		"interrupted":       post(t, server, "/", "unknown", "{}"),
		"response-not-kept": post(t, server, "/", "k", "{}"),
	} {
		require.Equal(t, "urn:idem:problem:"+code, a.problem(t).Type)
		var body struct {
			Detail string
			Error  struct{ Type, Code, Message string }
		}
		require.NoError(t, json.Unmarshal([]byte(a.body), &body))
		require.Equal(t, "idempotency_error", body.Error.Type)
		require.Equal(t, code, body.Error.Code)
		require.True(t, strings.HasPrefix(body.Error.Message, body.Detail), body.Error.Message)
	}
}

// TestWithProblem: the service's own form, with the headers that do not depend on it.
func TestWithProblem(t *testing.T) {
	t.Parallel()
	entered, let := make(chan struct{}), make(chan struct{})
	server := serve(t, newGuard(t), func(http.ResponseWriter, *http.Request) {
		close(entered)
		<-let
	}, idemhttp.WithProblem(func(w http.ResponseWriter, r *http.Request, p *idemhttp.Problem) {
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(http.StatusTeapot)
		_, _ = io.WriteString(w, r.Method+" "+p.Code()+": "+p.Message())
	}))
	first := make(chan answer)
	go func() {
		a, _ := try(t.Context(), server, http.MethodPost, "/", "k", strings.NewReader(`{"a":1}`))
		first <- a
	}()
	<-entered
	inProgress := post(t, server, "/", "k", `{"a":1}`)
	require.Equal(t, http.StatusTeapot, inProgress.status)
	require.Equal(t, "POST in-progress: An earlier request with this key is still in progress. Send the same request again later.", inProgress.body)
	require.Equal(t, idemhttp.StatusInProgress, inProgress.said())
	require.NotEmpty(t, inProgress.header.Get("Retry-After"))
	require.Equal(t, "no-store", inProgress.header.Get("Cache-Control"))
	require.Equal(t, "text/plain", inProgress.header.Get("Content-Type"))
	mismatch := post(t, server, "/", "k", `{"a":2}`)
	require.Contains(t, mismatch.body, "It differs in /a.")
	close(let)
	require.Equal(t, http.StatusOK, (<-first).status)
	require.Equal(t, "POST key-missing: Idempotency-Key: the header is missing. Nothing was done.", post(t, server, "/", "", "{}").body)
}

// lockedBuffer is written by a server and read by a test.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

// take returns what was written since the last call.
func (b *lockedBuffer) take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.b.Reset()
	return b.b.String()
}

// TestLogger: one line for each refusal and each response that broke off, none for
// what went well, and nothing in it that could be private.
func TestLogger(t *testing.T) {
	t.Parallel()
	var lines lockedBuffer
	server := serve(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Idempotency-Key"), "short") {
			w.Header().Set("Content-Length", "10")
		}
	}, idemhttp.Logger(slog.New(slog.NewTextHandler(&lines, nil))), idemhttp.Route(func(*http.Request) string { return "POST /a" }))
	line := func() string {
		text := lines.take()
		require.LessOrEqual(t, strings.Count(text, "\n"), 1, text)
		_, text, _ = strings.Cut(strings.TrimSpace(text), " ") // the time
		return text
	}
	const begin = `level=WARN msg="request rejected" method=POST route="POST /a" `
	// On a new connection: on another the client would send it again by itself.
	_, err := try(t.Context(), server, http.MethodPost, "/", "short", strings.NewReader("{}"))
	require.Error(t, err)
	require.Equal(t, begin+`status=200 reason=response-broken scope=test id_hash=f9b0078b5df5 error="the handler wrote 0 of the 10 bytes it had announced"`, line())
	post(t, server, "/", "private-id", `{"a":1}`)
	post(t, server, "/", "private-id", `{"a":1}`)
	require.Empty(t, line())
	post(t, server, "/?secret=1", "private-id", `{"a":2}`)
	require.Equal(t, begin+"status=422 reason=mismatch scope=test id_hash=a5b0b59fcaac parts=\"[/a query]\"", line())
	post(t, server, "/", "", `{"a":2}`)
	require.Equal(t, begin+"status=400 reason=key-missing", line())
}

// TestAnotherHost: one handler on two hosts, one key, one body: two requests.
func TestAnotherHost(t *testing.T) {
	t.Parallel()
	handler := func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Host) }
	tests := []struct {
		first, second string
		compare       bool
		same          bool
	}{
		{"a.example", "b.example", true, false},
		{"a.example", "a.example:8080", true, true},
		{"a.example", "A.EXAMPLE.", true, true},
		{"[::1]:80", "[::1]", true, true},
		{"[::1]", "[::2]", true, false},
		{"a.example", "b.example", false, true},
	}
	for _, tt := range tests {
		server := serve(t, newGuard(t), handler, idemhttp.CompareHost(tt.compare))
		var answers [2]answer
		for i, host := range []string{tt.first, tt.second} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, strings.NewReader("{}"))
			require.NoError(t, err)
			req.Host = host
			req.Header.Set("Idempotency-Key", "k")
			answers[i] = roundTrip(t, server.Client(), req)
		}
		if tt.same {
			require.Equal(t, idemhttp.StatusReplayed, answers[1].said(), tt)
			continue
		}
		require.Equal(t, []string{"host"}, answers[1].problem(t).Parts, tt)
	}
}

// TestOtherCredentials: where the scope does not say who asks, they do.
func TestOtherCredentials(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name          string
		first, second []string
		same          bool
	}{
		{"the same", []string{"Authorization", "Bearer a"}, []string{"Authorization", "Bearer a"}, true},
		{"others", []string{"Authorization", "Bearer a"}, []string{"Authorization", "Bearer b"}, false},
		{"none", []string{"Authorization", "Bearer a"}, nil, false},
		{"none before", nil, []string{"Authorization", "Bearer a"}, false},
		{"empty is not none", nil, []string{"Authorization", ""}, false},
		{"moved to another header", []string{"Authorization", "a"}, []string{"X-Api-Key", "a"}, false},
		{"a cookie beside them", []string{"Authorization", "a", "Cookie", "_ga=1"}, []string{"Authorization", "a", "Cookie", "_ga=2"}, true},
		{"a cookie in their place", []string{"Cookie", "s=1"}, []string{"Cookie", "s=2"}, false},
		{"a cookie, then them", []string{"Cookie", "s=1"}, []string{"Authorization", "a", "Cookie", "s=1"}, false},
		{"the one cookie that counts", []string{"Cookie", "sid=1; _ga=1"}, []string{"Cookie", "_ga=2; sid=1"}, false},
		{"not a credential", nil, []string{"X-Request-Id", "2"}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			guard := newGuard(t)
			server := serve(t, guard, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "for the first only") },
				idemhttp.Credentials("authorization", "X-API-Key", "cookie", "none"))
			post(t, server, "/", "k", "{}", tt.first...)
			again := post(t, server, "/", "k", "{}", tt.second...)
			if tt.same {
				require.Equal(t, idemhttp.StatusReplayed, again.said())
				return
			}
			require.Equal(t, []string{"credentials"}, again.problem(t).Parts)
			other := post(t, server, "/", "k", `{"guess":1}`, tt.second...)
			require.Equal(t, []string{"credentials"}, other.problem(t).Parts, "nothing about the request of somebody else")
			require.NotContains(t, again.body, "for the first only")
		})
	}
	server := serve(t, newGuard(t), func(http.ResponseWriter, *http.Request) {}, idemhttp.Credentials("Cookie:sid", "none"))
	post(t, server, "/", "k", "{}", "Cookie", "sid=1; _ga=1")
	require.Equal(t, idemhttp.StatusReplayed, post(t, server, "/", "k", "{}", "Cookie", "_ga=2; sid=1").said())
	for _, cookies := range []string{"sid=2; _ga=1", "_ga=1", "sid=1; sid=2"} {
		require.Equal(t, []string{"credentials"}, post(t, server, "/", "k", "{}", "Cookie", cookies).problem(t).Parts)
	}
	for _, wrong := range []string{"a b", "X:a", "Cookie:", ""} {
		_, err := idemhttp.New(newGuard(t), testScope, idemhttp.Credentials(wrong))
		require.ErrorContains(t, err, "Credentials")
	}
}
