package idemhttp_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

func TestWebhookRecordsOnlySuccess(t *testing.T) {
	t.Parallel()
	const runs, replays, unknown = idemhttp.StatusReleased, idemhttp.StatusReplayed, idemhttp.StatusInterrupted
	byBody := func(_ int, body []byte) bool { return string(body) == "success" }
	long := strings.Repeat("x", 101)
	for i, c := range []struct {
		accepted     func(int, []byte) bool
		status       int
		body, coding string
		redelivery   idemhttp.Status
	}{
		{nil, 204, "", "", replays},
		{nil, 200, long, "", replays},
		{nil, 302, "", "", runs},
		{nil, 400, "", "", runs},
		{nil, 429, "", "", runs},
		{nil, 500, "", "", runs},
		{nil, 503, "", "", runs},
		{nil, 504, "", "", unknown},
		{byBody, 200, "fail", "", runs},
		{byBody, 200, "success", "", replays},
		{byBody, 200, gzipEvent("success"), "gzip", replays},
		{byBody, 200, "?", "br", unknown},
		{byBody, 200, long, "", unknown},
		{byBody, 500, long, "", runs},
	} {
		h := protect(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, c.accepted == nil, r.Header.Get("Accept-Encoding") == "br")
			w.Header().Set("Content-Encoding", c.coding)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}, idemhttp.KeyFields("id"), idemhttp.Webhook(c.accepted), idemhttp.MaxResponse(100))
		assert.Equal(t, c.body, deliver(h, "/", "id=1", "Accept-Encoding", "br").body, i)
		assert.Equal(t, c.redelivery, deliver(h, "/", "id=1", "Accept-Encoding", "br").said(), i)
	}
}

func TestRealEventOutlastsForgery(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		forged   int
		recovery idem.Recovery
		want     idemhttp.Status
	}{
		{400, idem.FailClosed(), idemhttp.StatusReplayed},
		{504, idem.Rerun(), idemhttp.StatusReplayed},
		{504, idem.FailClosed(), idemhttp.StatusInterrupted},
	} {
		synctest.Test(t, func(t *testing.T) {
			const genuine = "id=1&sign=good"
			policy, verified := idem.API, make(chan struct{})
			policy.OnInterrupted = c.recovery
			h := protect(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); string(body) != genuine {
					<-verified
					w.WriteHeader(c.forged)
				}
			}, idemhttp.KeyFields("id"), idemhttp.Webhook(nil), idemhttp.Policy(policy))
			ctx, disconnect := context.WithCancel(t.Context())
			for _, body := range []string{"id=1&sign=bad", genuine} {
				go h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(body)))
				synctest.Wait()
			}
			disconnect()
			synctest.Wait()
			close(verified)
			synctest.Wait()
			assert.Equal(t, c.want, deliver(h, "/", genuine).said())
		})
	}
}

func TestWebhookAcknowledgesWithoutStoredResponse(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), echoEvent, idemhttp.KeyFields("id"), idemhttp.Webhook(nil), idemhttp.StoreBody(idemhttp.Never))
	deliver(h, "/", "id=1")
	got := deliver(h, "/", "id=1")
	assert.Equal(t, http.StatusOK, got.status)
	assert.Equal(t, idemhttp.StatusReplayed, got.said())
	assert.Equal(t, idemhttp.StatusMismatch, deliver(h, "/", "id=1&a=b").said())
}

func TestWebhookRetriesImportedFailures(t *testing.T) {
	t.Parallel()
	accepted := func(status int, body []byte) bool { return (status == 200 || status == 409) && string(body) != "fail" }
	for _, c := range []struct {
		state idem.State
		note  string
		runs  bool
		body  []byte
	}{
		{idem.Failed, note.Imported(0), true, nil},
		{idem.Failed, note.Imported(500), true, nil},
		{idem.Completed, note.Imported(429), true, nil},
		{idem.Completed, note.Imported(0), false, nil},
		{idem.Completed, note.Imported(201), false, nil},
		{idem.Completed, note.Imported(409), false, nil},
		{idem.Failed, note.Imported(504), false, nil},
		{idem.Failed, "resolved: refunded", false, nil},
		{idem.Completed, note.Imported(200), true, []byte("fail")},
		{idem.Completed, note.Imported(200), false, []byte("success")},
		{idem.Completed, note.Imported(0), false, []byte("fail")}, // without a status, the value may not be a response
		{idem.Interrupted, note.Imported(0), false, nil},
	} {
		g, now, calls := newGuard(t), time.Now().UTC().Truncate(time.Second), 0
		_, err := g.Store().Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "hooks", ID: "1"}, State: c.state, Kind: kind.Imported, Note: c.note, Value: c.body, Attempt: 1,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		require.NoError(t, err)
		wrap, err := idemhttp.New(g, func(*http.Request) (string, error) { return "hooks", nil }, idemhttp.KeyFields("id"), idemhttp.Webhook(accepted))
		require.NoError(t, err)
		h := wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if calls++; calls == 1 {
				w.WriteHeader(http.StatusBadRequest)
			}
		}))
		got := []idemhttp.Status{deliver(h, "/", "id=1&forged=1").said(), deliver(h, "/", "id=1").said(), deliver(h, "/", "id=1").said()}
		if c.runs {
			assert.Equal(t, []idemhttp.Status{idemhttp.StatusReleased, idemhttp.StatusExecuted, idemhttp.StatusReplayed}, got, c)
		} else {
			assert.Zero(t, calls, c)
		}
	}
}

func TestProxyNeverResendsProtectedGet(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	service := start(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		assert.Zero(t, r.ContentLength)
		if calls.Add(1) > 1 { // on a reused connection
			panic(http.ErrAbortHandler)
		}
	}))
	target, err := url.Parse(service.URL)
	require.NoError(t, err)
	h := protect(t, newGuard(t), idemhttp.NewProxy(target).ServeHTTP, idemhttp.KeyFields("query:id"), idemhttp.Methods("GET"), idemhttp.Webhook(nil))
	var got []int
	for _, id := range []string{"1", "1", "2", "2"} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/?id="+id, nil))
		got = append(got, w.Code)
	}
	head := httptest.NewRecorder()
	h.ServeHTTP(head, httptest.NewRequest(http.MethodHead, "/?id=1", nil))
	assert.Equal(t, http.StatusMethodNotAllowed, head.Code)
	assert.Equal(t, []int{200, 200, 502, 409}, got)
	assert.EqualValues(t, 2, calls.Load())
}
