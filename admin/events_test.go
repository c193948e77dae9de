package admin_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// call makes a call with the error of its function.
func call(t *testing.T, g *idem.Guard, scope, id string, answer error) {
	t.Helper()
	_, _ = idem.Do(t.Context(), g, idem.Key{Scope: scope, ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return "", answer })
}

// follow returns the events from now on, one by one.
func follow(t *testing.T, a *api, filters ...admin.EventFilter) (next func() (admin.Event, error, bool)) {
	t.Helper()
	c, err := admin.Connect(t.Context(), a.Client(), a.URL+"/admin")
	require.NoError(t, err)
	next, stop := iter.Pull2(c.Events(t.Context(), filters...))
	t.Cleanup(stop)
	return next
}

func TestEvents(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	followers := map[string]func() (admin.Event, error, bool){
		"replayed order/3":      follow(t, a),
		"released charge/2":     follow(t, a, admin.OnlyEvents(idem.EventFailed, idem.EventReleased)),
		"executed charge/20":    follow(t, a, admin.OnlyPrefix("charge/20")),
		"executed order-item/1": follow(t, a, admin.OnlyPrefix("order-"), admin.OnlyRecordKinds("http", "func")),
		"interrupted order/2":   follow(t, a, admin.OnlyPrefix("order/2")),
	}
	call(t, a.guard, "order", "3", nil)
	call(t, a.guard, "charge", "2", errors.New("declined"))
	call(t, a.guard, "charge", "20", nil)
	call(t, a.guard, "order-item", "1", nil)
	call(t, a.guard, "order", "2", nil)
	for want, next := range followers {
		e, err, ok := next()
		require.True(t, ok)
		require.NoError(t, err)
		require.Equal(t, want, e.Kind.String()+" "+e.Key)
		require.Equal(t, "func", e.RecordKind)
	}
	status, answer := a.call(t, "GET", "/v1/events?event=vanished", "")
	require.Equal(t, 400, status, "%v", answer)
}

// TestEventsEnd ends the service while it is followed.
func TestEventsEnd(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	next := follow(t, a)
	call(t, a.guard, "order", "3", nil)
	_, err, _ := next()
	require.NoError(t, err)
	require.NoError(t, a.api.Close())
	_, err, _ = next()
	require.ErrorIs(t, err, admin.ErrUnreachable)
	require.ErrorContains(t, err, "the service has ended")
	_, _, ok := next()
	require.False(t, ok, "an error is the end")
}

// TestSlowFollower: who does not read the events is dropped and told so; nobody waits for it.
func TestSlowFollower(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	next := follow(t, a)
	const many = 100_000 // more than the system keeps for a connection
	for range many {
		call(t, a.guard, "order", "3", nil)
	}
	for read := 0; ; read++ {
		_, err, ok := next()
		require.True(t, ok)
		if err != nil {
			require.ErrorIs(t, err, admin.ErrBehind)
			require.Less(t, read, many)
			break
		}
	}
}

// TestCutOffFollower: one that did not accept a line for so long that the service gave it up learns that it was too slow, not
// that the service has ended.
func TestCutOffFollower(t *testing.T) {
	t.Parallel()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	h := admin.New(g, admin.Config{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/events" {
			h.ServeHTTP(w, r)
			return
		}
		_, _ = io.WriteString(w, "\n")
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	for _, err := range c.Events(t.Context()) {
		require.ErrorIs(t, err, admin.ErrBehind)
	}
}

// TestEventsFromElsewhere: what a guard in another process does through the API, the service counts and tells as its own.
func TestEventsFromElsewhere(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	before := a.guard.Counters()
	status, answer := a.call(t, "POST", "/v1/event", `{"at": "", "event": "failed", "key": "run/nightly", "ran_ms": 1.5, "error": "exit code 1"}`)
	require.Equal(t, 200, status, "%v", answer)
	require.Equal(t, before.Failed+1, a.guard.Counters().Failed)
	for name, body := range map[string]string{
		"no event":       `{"at": ""}`,
		"unknown event":  `{"at": "", "event": "vanished"}`,
		"negative count": `{"at": "", "event": "expired", "count": -1}`,
		"own reason":     `{"at": "", "event": "rejected", "reason": "because"}`,
	} {
		status, answer := a.call(t, "POST", "/v1/event", body)
		require.Equal(t, 400, status, "%s: %v", name, answer)
	}
	require.Equal(t, before.Failed+1, a.guard.Counters().Failed)
}

// TestAttempts lists what runs in the service and what another process runs on its store.
func TestAttempts(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	c, err := admin.Connect(t.Context(), a.Client(), a.URL+"/admin")
	require.NoError(t, err)
	elsewhere, err := idem.New(c, idem.WithSecret(make([]byte, 32)))
	require.NoError(t, err)
	begun, let, ended := make(chan struct{}), make(chan struct{}), make(chan error)
	for id, g := range map[string]*idem.Guard{"here": a.guard, "there": elsewhere} {
		go func() {
			_, err := idem.Do(t.Context(), g, idem.Key{Scope: "order", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) {
				begun <- struct{}{}
				<-let
				return "", nil
			})
			ended <- err
		}()
		<-begun
	}
	now, err := c.Attempts(t.Context())
	require.NoError(t, err)
	require.Equal(t, 2, now.InProgress)
	var keys []string
	for _, r := range now.List {
		require.Equal(t, "processing", r.State)
		require.NotNil(t, r.LeaseUntil)
		keys = append(keys, r.Key)
	}
	require.ElementsMatch(t, []string{"order/here", "order/there"}, keys)
	require.Equal(t, 1, now.Interrupted.Count)
	close(let)
	require.NoError(t, errors.Join(<-ended, <-ended))
	now, err = c.Attempts(t.Context())
	require.NoError(t, err)
	require.Zero(t, now.InProgress)
}

func TestEventsMaskURLs(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	next := follow(t, a)
	failure := errors.New(`Post "https://u:s3cret@a.example/?k=s3cret": no answer`)
	for id, answer := range map[string]error{"released": failure, "interrupted": idem.Unknown(failure), "failed": idem.Permanent(failure)} {
		call(t, a.guard, "charge", id, answer)
		e, err, _ := next()
		require.NoError(t, err)
		require.Equal(t, id, e.Kind.String())
		require.Contains(t, e.Error, `Post "https://…@a.example/…": no answer`)
		require.NotContains(t, e.Error, "s3cret")
	}
}
