// Package frameworktest holds the table of scenarios that every framework's middleware must pass.
package frameworktest

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Failed matches the outcomes from which a client learns that its request has failed.
const Failed = `^(broken$|500 \[\])`

// Interrupted matches the outcome of a request whose key is interrupted.
const Interrupted = `^409 \[interrupted\]`

// Large is a body that is stored in several chunks.
var Large = strings.Repeat("x", 600<<10)

// Fixture is what an app under test is built from.
type Fixture struct {
	Guard   *idem.Guard
	Options []idemhttp.Option
	// Runs counts the requests that have passed the middleware.
	Runs atomic.Int64
	// Pause is called between the two parts of /stream.
	Pause func()
}

// NewFixture returns a fixture with an empty store.
func NewFixture(t *testing.T) *Fixture {
	t.Helper()
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, guard.Close()) })
	return &Fixture{Guard: guard, Options: []idemhttp.Option{idemhttp.MaxResponse(1024)}, Pause: func() {}}
}

// Run checks the app that start serves, given its URL. The app has a route for each path in the table, written in
// its framework's idiom, and an earlier middleware that sets the user "ann".
func Run(t *testing.T, start func(*testing.T, *Fixture) string) {
	for name, test := range map[string]struct {
		method, path string // POST by default
		timeout      time.Duration
		leaves       bool
		corrupt      bool
		first, retry string
		runs         int64
	}{
		"success":           {path: "/success", first: `^201 \[executed\] ann$`, retry: `^201 \[replayed\] ann$`, runs: 1},
		"no body":           {path: "/empty", first: `^204 \[executed\] $`, retry: `^204 \[replayed\] $`, runs: 1},
		"returned error":    {path: "/error", first: `^402 \[executed\] declined$`, retry: `^402 \[replayed\] declined$`, runs: 1},
		"unprotected error": {method: http.MethodPut, path: "/error", first: `^402 \[ignored\] declined$`, retry: `^402 \[ignored\]`, runs: 2},
		"429":               {path: "/busy", first: `^429 \[released\]`, retry: `^429 \[released\]`, runs: 2},
		"nothing was sent":  {path: "/unsent", first: `^502 \[released\]`, retry: `^502 \[released\]`, runs: 2},
		"panic":             {path: "/panic", first: Failed, retry: Interrupted, runs: 1},
		"redirect":          {path: "/redirect", first: `^303 \[executed\] /next$`, retry: `^303 \[replayed\] /next$`, runs: 1},
		"stream":            {path: "/stream", first: `^200 \[executed\] ab$`, retry: `^200 \[replayed\] ab$`, runs: 1},
		"broken stream":     {path: "/broken", first: Failed, retry: Interrupted, runs: 1},
		"short body":        {path: "/short", first: Failed, retry: Interrupted, runs: 1},
		"client leaves":     {path: "/stream", leaves: true, first: `^broken$`, retry: `^200 \[replayed\] ab$`, runs: 1},
		"HandlerTimeout":    {path: "/slow", timeout: time.Millisecond, first: `^504 \[interrupted\]`, retry: Interrupted, runs: 1},
		"large replay":      {path: "/large", first: `^200 \[executed\] LARGE$`, retry: `^200 \[replayed\] LARGE$`, runs: 1},
		"truncated replay":  {path: "/large", corrupt: true, first: `^200 \[executed\] LARGE$`, retry: Failed, runs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := NewFixture(t)
			if test.timeout > 0 {
				fixture.Options = append(fixture.Options, idemhttp.HandlerTimeout(test.timeout))
			}
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			left := make(chan struct{})
			if test.leaves {
				fixture.Pause = func() {
					leave()
					<-left
				}
			}
			request := Request{Method: test.method, URL: start(t, fixture) + test.path}

			assert.Regexp(t, test.first, request.Outcome(ctx, t))
			close(left)
			if test.corrupt {
				corruptChunks(t, fixture.Guard.Store())
			}
			assert.Regexp(t, test.retry, request.Outcome(t.Context(), t))
			assert.Equal(t, test.runs, fixture.Runs.Load())
		})
	}
}

// corruptChunks changes a stored body, which a replay notices only at the last chunk.
func corruptChunks(t *testing.T, store idem.Store) {
	t.Helper()
	var chunks []idem.Record
	for record, err := range store.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		if record.Kind == idemhttp.ChunkKind {
			chunks = append(chunks, record)
		}
	}
	require.Greater(t, len(chunks), 1)
	chunk := chunks[len(chunks)-1]
	chunk.Value[len(chunk.Value)-1] ^= 1
	_, err := store.Swap(t.Context(), chunk.Version, chunk)
	require.NoError(t, err)
}
