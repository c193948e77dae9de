package token_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/doubleclick"
	"github.com/idembolt/idem/token"
)

func TestDoubleClickOrdersOnce(t *testing.T) {
	doubleclick.Run(t, func(protect func(http.Handler) http.Handler, order http.Handler) http.Handler {
		return protect(order)
	})
}

// serveProtected passes a valid submission through Protect, and returns it.
func serveProtected(ctx context.Context, t *testing.T, accept string, handler http.HandlerFunc) *http.Request {
	t.Helper()
	tokens, err := token.New(idem.NewMemoryStore(idem.MemoryConfig{}), "form")
	require.NoError(t, err)
	issued, err := tokens.Issue(ctx, "")
	require.NoError(t, err)
	r := submit(issued.Value).WithContext(ctx)
	r.Header.Set("Accept", accept)
	require.Equal(t, http.StatusOK, serve(tokens.Protect(nil)(handler), r).status)
	return r
}

// The bubble also fails the test if a goroutine outlives the request.
func TestWhenAnAdmittedHandlerEnds(t *testing.T) {
	errSlow, errSignal := errors.New("too slow"), fmt.Errorf("terminated: %w", context.Canceled)
	for _, tt := range []struct {
		name, accept   string
		cancel         error
		timeout, after time.Duration
		err            error
	}{
		{"disconnect", "text/html", context.Canceled, time.Hour, 30 * time.Second, context.Canceled},
		{"deadline", "", nil, time.Minute, time.Minute, context.DeadlineExceeded},
		{"deadline after a disconnect", "", context.Canceled, time.Second, time.Second, context.DeadlineExceeded},
		{"cause", "", errSignal, time.Hour, 0, context.Canceled},
		{"event stream", "text/event-stream", context.Canceled, time.Hour, 0, context.Canceled},
		{"listed event stream", "application/json, Text/Event-Stream", context.Canceled, time.Hour, 0, context.Canceled},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				outer, stop := context.WithTimeoutCause(t.Context(), tt.timeout, errSlow)
				defer stop()
				outer, cancel := context.WithCancelCause(outer)
				defer cancel(nil)
				serveProtected(outer, t, tt.accept, func(_ http.ResponseWriter, r *http.Request) {
					derived, stop := context.WithCancel(r.Context())
					defer stop()
					if tt.cancel != nil {
						cancel(tt.cancel)
					}
					synctest.Wait()
					require.Equal(t, tt.after > 0, context.Cause(r.Context()) == nil)

					<-derived.Done()
					require.Equal(t, tt.after, time.Since(start))
					for _, ctx := range []context.Context{r.Context(), derived} {
						require.Equal(t, tt.err, ctx.Err())
						require.Equal(t, context.Cause(outer), context.Cause(ctx))
						deadline, _ := ctx.Deadline()
						require.Equal(t, start.Add(tt.timeout), deadline)
					}
				})
			})
		})
	}
}

func TestOuterMiddlewareSeesTheAdmittedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type userKey struct{}
		outer, finish := context.WithCancel(context.WithValue(t.Context(), userKey{}, "ada"))
		var kept context.Context
		mux := http.NewServeMux()
		mux.HandleFunc("POST /{page...}", func(_ http.ResponseWriter, r *http.Request) {
			kept = r.Context()
			require.NoError(t, r.ParseForm())
		})
		r := serveProtected(outer, t, "", mux.ServeHTTP)
		require.Equal(t, "POST /{page...}", r.Pattern)
		require.Equal(t, "orders", r.PathValue("page"))
		require.Contains(t, r.PostForm, token.FormField)

		synctest.Wait()
		require.Equal(t, "ada", kept.Value(userKey{}))
		require.NoError(t, kept.Err(), "gin and echo still use the context")
		finish()
		synctest.Wait()
		require.Error(t, kept.Err())
	})
}

func TestHandlersThatShareAContextKeepTheirGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, shutDown := context.WithCancel(t.Context())
		var earlier <-chan struct{}
		serveProtected(server, t, "", func(_ http.ResponseWriter, r *http.Request) { earlier = r.Context().Done() })
		serveProtected(server, t, "", func(_ http.ResponseWriter, r *http.Request) {
			serveProtected(server, t, "", func(http.ResponseWriter, *http.Request) { shutDown() })
			synctest.Wait()
			require.NoError(t, r.Context().Err(), "another handler has returned")
		})
		<-earlier
	})
}
