package token

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// disconnectGrace is how long a handler may continue after its client has disconnected.
const disconnectGrace = 30 * time.Second

// outliveClient returns a context for r that survives a disconnect until done is called. On a
// second click, a browser drops its first request, which is the only one that the token admits.
//
// done does not cancel the context, because gin and echo keep it for their outer middleware.
func outliveClient(r *http.Request) (ctx context.Context, done func()) {
	request := r.Context()
	if request.Err() != nil { // the token stays unused, for the request that replaces this one
		return request, func() {}
	}
	if acceptsEventStream(r) { // its client disconnects to stop it
		return request, func() {}
	}
	if request.Done() == nil {
		return request, func() {}
	}
	d := joinDelay(request)
	returned := make(chan struct{})
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		if err := awaitGrace(request, returned); err != nil {
			d.end(err)
		}
	}()
	return &delayedContext{Context: request, ended: d.ended}, func() {
		close(returned)
		<-watching // Fiber reuses the context for its next request
		d.handlers.Done()
	}
}

func acceptsEventStream(r *http.Request) bool {
	accepted := strings.Join(r.Header.Values("Accept"), ",")
	return strings.Contains(strings.ToLower(accepted), "text/event-stream")
}

// awaitGrace waits until a handler may no longer outlive the context of its request, and returns
// the error for the handler's context. It returns nil if the handler returns first.
func awaitGrace(request context.Context, returned <-chan struct{}) error {
	select {
	case <-returned:
		return nil
	case <-request.Done():
	}
	// net/http gives a disconnect no cause. errors.Is would also match the cause of a signal.
	if context.Cause(request) != context.Canceled { //nolint:errorlint // see above
		return request.Err()
	}
	grace, err := disconnectGrace, context.Canceled
	if deadline, ok := request.Deadline(); ok && time.Until(deadline) < grace {
		grace, err = time.Until(deadline), context.DeadlineExceeded
	}
	select {
	case <-returned:
		return nil
	case <-time.After(grace):
		return err
	}
}

// delayedContext has the values, the deadline and the cause of a request's context, but ends after
// it. A copy of the deadline could expire first, and a timeout middleware would then see a handler
// that returned in time.
type delayedContext struct {
	context.Context
	ended context.Context // its cause is the error of the delayedContext
}

func (c *delayedContext) Done() <-chan struct{} { return c.ended.Done() }

func (c *delayedContext) Err() error { return context.Cause(c.ended) }

// AfterFunc saves package context a goroutine for each derived context.
func (c *delayedContext) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(c.ended, f) }

// Value hides the request's cancellation from context.Cause until c has ended.
func (c *delayedContext) Value(key any) any {
	if c.Err() == nil {
		return context.WithoutCancel(c.Context).Value(key)
	}
	return c.Context.Value(key)
}

// copyBack gives r what the handler has added to its copy, inner. The server removes only the
// uploads of r, and outer middleware logs its route.
func copyBack(r, inner *http.Request) {
	if r.MultipartForm == nil && inner.Form != nil { // an adapter may have given the handler r itself
		r.Form, r.PostForm, r.MultipartForm = inner.Form, inner.PostForm, inner.MultipartForm
	}
	if r.Pattern == inner.Pattern {
		return
	}
	r.Pattern = inner.Pattern
	for segment := range strings.SplitSeq(inner.Pattern, "/") {
		if strings.HasPrefix(segment, "{") {
			name := strings.Trim(segment, "{.}")
			r.SetPathValue(name, inner.PathValue(name))
		}
	}
}
