package idemhttp_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// exchangeKey is the key of the requests that sendKeyed makes.
var exchangeKey = idem.Key{Scope: "test", ID: "k"}

func sendKeyed(h http.Handler) answer {
	return deliver(h, "/", "{}", idemhttp.HeaderKey, exchangeKey.ID)
}

// Operators select by state what to run again, so work that was done must not look failed.
func TestOnlyServerErrorsAreRecordedAsFailed(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]idem.State{
		http.StatusCreated:             idem.Completed,
		http.StatusPaymentRequired:     idem.Completed,
		http.StatusInternalServerError: idem.Failed,
	} {
		guard := newGuard(t)
		sendKeyed(protect(t, guard, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		rec, err := guard.Store().Get(t.Context(), exchangeKey)
		require.NoError(t, err)
		require.Equal(t, want, rec.State, status)
	}
}

func TestLargeFailureIsReplayed(t *testing.T) {
	t.Parallel()
	body, runs := largeBody(2000), 0
	h := protect(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
		runs++
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, body)
	}, idemhttp.MaxResponse(1000))
	sendKeyed(h)
	again := sendKeyed(h)
	require.Equal(t, http.StatusInternalServerError, again.status)
	require.Equal(t, body, again.body)
	require.Equal(t, 1, runs)
}

func TestBrokenResponseIsNeverFinal(t *testing.T) {
	t.Parallel()
	declined := errors.New("declined")
	for name, c := range map[string]struct {
		failure error
		again   idemhttp.Status
		runs    int
	}{
		"no failure":        {nil, idemhttp.StatusInterrupted, 1},
		"permanent failure": {idem.Permanent(declined), idemhttp.StatusInterrupted, 1},
		"nothing was done":  {declined, idemhttp.StatusExecuted, 2},
	} {
		t.Run(name, func(t *testing.T) {
			runs := 0
			h := protect(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
				runs++
				if runs == 1 {
					idemhttp.Fail(r.Context(), c.failure)
					w.Header().Set("Content-Length", "4")
					_, _ = io.WriteString(w, "paid")
					_, _ = io.WriteString(w, " in part")
				}
			})
			r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}")), httptest.NewRecorder()
			r.Header.Set(idemhttp.HeaderKey, exchangeKey.ID)
			require.PanicsWithValue(t, http.ErrAbortHandler, func() { h.ServeHTTP(w, r) })
			require.Empty(t, w.Body.String(), "the client would take it for the whole body")
			require.Equal(t, c.again, sendKeyed(h).said())
			require.Equal(t, c.runs, runs)
		})
	}
}

// The record of an erased response shows that the work was done. It is no outage of the store.
func TestErasedResponseDoesNotFailOpen(t *testing.T) {
	t.Parallel()
	guard, runs := newGuard(t), 0
	h := protect(t, guard, func(http.ResponseWriter, *http.Request) { runs++ }, idemhttp.FailOpen(true))
	sendKeyed(h)
	rec, err := guard.Store().Get(t.Context(), exchangeKey)
	require.NoError(t, err)
	rec.Value, rec.ValueOmitted = nil, int64(len(rec.Value))
	_, err = guard.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)

	again := sendKeyed(h)
	require.Equal(t, 1, runs)
	require.Equal(t, idemhttp.ProblemResponseNotKept, again.problem(t).Type)
}

// stallingReads is a store whose next read waits for the end of its context, if stall is set.
type stallingReads struct {
	*idem.MemoryStore
	stall bool
}

func (s *stallingReads) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if s.stall {
		s.stall = false
		<-ctx.Done()
		return idem.Record{}, ctx.Err()
	}
	return s.MemoryStore.Get(ctx, key)
}

// The client will retry, and an unprotected run would leave no record for that retry to find.
func TestClientThatHangsUpDoesNotFailOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, runs := &stallingReads{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}, 0
		guard, err := idem.New(store)
		require.NoError(t, err)
		defer func() { require.NoError(t, guard.Close()) }()
		h := protect(t, guard, func(http.ResponseWriter, *http.Request) { runs++ }, idemhttp.FailOpen(true))

		store.stall = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader("{}"))
		r.Header.Set(idemhttp.HeaderKey, exchangeKey.ID)
		h.ServeHTTP(httptest.NewRecorder(), r)

		require.Equal(t, idemhttp.StatusExecuted, sendKeyed(h).said())
		require.Equal(t, 1, runs)
	})
}

// stallingTracer delays the start of the next attempt, after its key is claimed.
type stallingTracer struct{ delay time.Duration }

func (*stallingTracer) TraceID(context.Context) string       { return "" }
func (*stallingTracer) Answered(context.Context, idem.Event) {}

func (s *stallingTracer) Begin(ctx context.Context, _ *idem.Attempt) (context.Context, string, func(idem.Event)) {
	time.Sleep(s.delay)
	s.delay = 0
	return ctx, "", func(idem.Event) {}
}

func TestWebhookThatStartsTooLateDoesNotFailOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, runs := newGuard(t, idem.WithTracer(&stallingTracer{delay: time.Minute})), 0
		h := protect(t, guard, func(http.ResponseWriter, *http.Request) { runs++ },
			idemhttp.Webhook(nil), idemhttp.FailOpen(true), idemhttp.MaxWait(time.Second), idemhttp.HandlerTimeout(time.Second))
		first, again := sendKeyed(h), sendKeyed(h)
		require.Equal(t, 1, runs)
		require.Equal(t, http.StatusServiceUnavailable, first.status)
		require.Equal(t, idemhttp.StatusExecuted, again.said())
	})
}

func TestWebhookDoesNotAcknowledgeARecordedFailure(t *testing.T) {
	t.Parallel()
	runs := 0
	h := protect(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
		runs++
		idemhttp.Fail(r.Context(), idem.Permanent(errors.New("unknown account")))
		http.Error(w, "unknown account", http.StatusBadRequest)
	}, idemhttp.Webhook(nil), idemhttp.StoreBody(idemhttp.Never))
	sendKeyed(h)
	again := sendKeyed(h)
	require.Equal(t, http.StatusConflict, again.status)
	require.Equal(t, idemhttp.ProblemResponseNotKept, again.problem(t).Type)
	require.Equal(t, 1, runs)
}
