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
	Stack   Stack
	// Unprotected asks for the same app without the middleware under test.
	Unprotected bool
	// Runs counts the requests that have passed the middleware.
	Runs atomic.Int64
	// Pause is called between the two parts of /stream.
	Pause func()

	expire      atomic.Pointer[context.CancelFunc]
	resumed     chan struct{}
	commitFails bool
	commits     atomic.Int64
}

// NewFixture returns a fixture with an empty store.
func NewFixture(t *testing.T) *Fixture {
	t.Helper()
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, guard.Close()) })
	return &Fixture{Guard: guard, Options: []idemhttp.Option{idemhttp.MaxResponse(1024)}, Pause: func() {}, resumed: make(chan struct{})}
}

// Run checks the app that start serves, given its URL. The app has a route for each path in the table, written in
// its framework's idiom, an earlier middleware that sets the user "ann", and the fixture's Stack.
func Run(t *testing.T, start func(*testing.T, *Fixture) string) {
	for name, test := range map[string]scenario{
		"success":           {path: "/success", first: `^201 \[executed\] ann$`, retry: `^201 \[replayed\] ann$`, runs: 1},
		"no body":           {path: "/empty", first: `^204 \[executed\] $`, retry: `^204 \[replayed\] $`, runs: 1},
		"returned error":    {path: "/error", first: `^402 \[executed\] declined$`, retry: `^402 \[replayed\] declined$`, runs: 1},
		"unprotected error": {method: http.MethodPut, path: "/error", first: `^402 \[ignored\] declined$`, retry: `^402 \[ignored\]`, runs: 2},
		"429":               {path: "/busy", first: `^429 \[released\]`, retry: `^429 \[released\]`, runs: 2},
		"nothing was sent":  {path: "/unsent", first: `^502 \[released\]`, retry: `^502 \[released\]`, runs: 2},
		"panic":             {path: "/panic", first: Failed, retry: Interrupted, runs: 1},
		"redirect":          {path: "/redirect", first: `^303 \[executed\] /next$`, retry: `^303 \[replayed\] /next$`, runs: 1},
		"stream":            {path: "/stream", first: `^200 \[executed\] ab$`, retry: `^200 \[replayed\] ab$`, runs: 1},
		"broken stream":     {path: "/broken", differs: true, first: Failed, retry: Interrupted, runs: 1},
		"short body":        {path: "/short", differs: true, first: Failed, retry: Interrupted, runs: 1},
		"client leaves":     {path: "/stream", leaves: true, first: `^broken$`, retry: `^200 \[replayed\] ab$`, runs: 1},
		"HandlerTimeout":    {path: "/slow", differs: true, timeout: time.Millisecond, first: `^504 \[interrupted\]`, retry: Interrupted, runs: 1},
		"large replay":      {path: "/large", first: `^200 \[executed\] LARGE$`, retry: `^200 \[replayed\] LARGE$`, runs: 1},
		"truncated replay":  {path: "/large", corrupt: true, first: `^200 \[executed\] LARGE$`, retry: Failed, runs: 1},

		"session":           {stack: Session, path: "/success", first: `^201 \[executed\] ann$`, retry: `^201 \[replayed\] ann$`, runs: 1},
		"session, no body":  {stack: Session, path: "/empty", first: `^204 \[executed\] $`, retry: `^204 \[replayed\] $`, runs: 1},
		"session, error":    {stack: Session, path: "/error", first: `^402 \[executed\] declined$`, retry: `^402 \[replayed\] declined$`, runs: 1},
		"session, redirect": {stack: Session, path: "/redirect", first: `^303 \[executed\] /next$`, retry: `^303 \[replayed\] /next$`, runs: 1},
		"session, large":    {stack: Session, path: "/large", first: `^200 \[executed\] LARGE$`, retry: `^200 \[replayed\] LARGE$`, runs: 1},
		"session, stream":   {stack: Session, path: "/stream", first: `^200 \[executed\] ab$`, retry: `^200 \[replayed\] ab$`, runs: 1},

		"compression":           {stack: Compression, path: "/success", first: `^201 \[executed\] ann$`, retry: `^201 \[replayed\] ann$`, runs: 1},
		"compression, no body":  {stack: Compression, path: "/empty", first: `^204 \[executed\] $`, retry: `^204 \[replayed\] $`, runs: 1},
		"compression, redirect": {stack: Compression, path: "/redirect", first: `^303 \[executed\] /next$`, retry: `^303 \[replayed\] /next$`, runs: 1},
		"compression, large":    {stack: Compression, path: "/large", first: `^200 \[executed\] LARGE$`, retry: `^200 \[replayed\] LARGE$`, runs: 1},
		// Fiber's compression skips a returned error, but adds Vary to one that the protection has answered.
		"compression, error": {stack: Compression, path: "/error", differs: true, first: `^402 \[executed\] declined$`, retry: `^402 \[replayed\] declined$`, runs: 1},

		"late success": {stack: Timeout, path: "/success", first: `^503 \[\]`, retry: `^201 \[replayed\] ann$`, runs: 1},
		"late error":   {stack: Timeout, path: "/error", first: `^503 \[\]`, retry: `^402 \[replayed\] declined$|` + Interrupted, runs: 1},

		"commit":        {stack: Transaction, path: "/success", first: `^201 \[executed\] ann$`, retry: `^201 \[replayed\] ann$`, runs: 1, commits: 1},
		"rollback":      {stack: Transaction, path: "/error", first: `^402 \[executed\] declined$`, retry: `^402 \[replayed\] declined$`, runs: 1},
		"failed commit": {stack: Transaction, path: "/success", commitFails: true, differs: true, first: Failed, retry: Interrupted, runs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := NewFixture(t)
			request, first := test.sendFirst(t, fixture, start)
			assert.Regexp(t, test.first, first.outcome())
			if test.stack == Session {
				assert.Equal(t, []string{OwnCookie, SessionCookie}, first.header.Values("Set-Cookie"))
			}
			if test.corrupt {
				corruptChunks(t, fixture.Guard.Store())
			}

			retry := request.send(t.Context(), t)
			assert.Regexp(t, test.retry, retry.outcome())
			assert.Empty(t, retry.header.Values("Set-Cookie"))
			assert.Equal(t, test.runs, fixture.Runs.Load())
			assert.Equal(t, test.commits, fixture.commits.Load())

			if !test.differs {
				reference := NewFixture(t)
				reference.Unprotected = true
				_, want := test.sendFirst(t, reference, start)
				assert.Equal(t, want.normalized(), first.normalized(), "the protection has changed the first response")
			}
		})
	}
}

type scenario struct {
	method, path  string // POST by default
	stack         Stack
	timeout       time.Duration
	leaves        bool
	corrupt       bool
	commitFails   bool
	differs       bool // the first response is not meant to equal the unprotected app's
	first, retry  string
	runs, commits int64
}

// sendFirst starts an app for the scenario, and sends its first request.
func (s scenario) sendFirst(t *testing.T, f *Fixture, start func(*testing.T, *Fixture) string) (Request, reply) {
	t.Helper()
	f.Stack, f.commitFails = s.stack, s.commitFails
	if s.method != "" { // so that the request passes unprotected, although it has a key
		f.Options = append(f.Options, idemhttp.Methods(http.MethodPost))
	}
	if s.timeout > 0 {
		f.Options = append(f.Options, idemhttp.HandlerTimeout(s.timeout))
	}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	defer f.Resume()
	if s.leaves {
		f.Pause = func() {
			leave()
			<-f.resumed
		}
	}
	request := Request{Method: s.method, URL: start(t, f) + s.path}
	return request, request.send(ctx, t)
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
