package frameworktest

import (
	"context"
	"net/http"
	"time"
)

// Stack names the middleware that an app adds to the protection, in the place that the HTTP guide gives it.
type Stack int

const (
	// Plain adds nothing.
	Plain Stack = iota
	// Session precedes the protection, and sets SessionCookie if a later handler asks for it.
	Session
	// Compression precedes the protection.
	Compression
	// Timeout precedes the protection, and expires when the first request reaches its handler.
	Timeout
	// Transaction follows the protection, and calls Fixture.Commit unless the handler has failed.
	Transaction
)

// The cookies of the Session stack. The handler sets OwnCookie, and then saves its session.
const (
	OwnCookie     = "theme=dark"
	SessionCookie = "session=ann"
)

// Enter is the first call of every handler. Behind a timeout, it makes that expire, and waits for Resume.
func (f *Fixture) Enter() {
	f.Runs.Add(1)
	if expire := f.expire.Load(); expire != nil {
		(*expire)()
		<-f.resumed
	}
}

// Resume lets a waiting handler continue.
func (f *Fixture) Resume() { close(f.resumed) }

// Expiring returns the parent context for a timeout middleware. Enter ends it, so that no test depends on a clock.
func (f *Fixture) Expiring(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	f.expire.Store(&cancel)
	return ctx
}

// WithTimeout puts http.TimeoutHandler around router if the stack is Timeout.
func (f *Fixture) WithTimeout(router http.Handler) http.Handler {
	if f.Stack != Timeout {
		return router
	}
	limited := http.TimeoutHandler(router, time.Hour, "")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limited.ServeHTTP(w, r.WithContext(f.Expiring(r.Context())))
	})
}

// Commit counts a commit. If the scenario makes it fail, Commit aborts the request as the HTTP guide advises.
func (f *Fixture) Commit() {
	if f.commitFails {
		panic(http.ErrAbortHandler)
	}
	f.commits.Add(1)
}
