package admin_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// crowdSize is more than one request holds.
const crowdSize = 600

// slowLink reaches a handler in a synctest bubble. A request takes a millisecond, so all concurrent
// calls have begun before the first is answered.
type slowLink struct {
	handler http.Handler
	// front, unless nil, stands before the handler for requests with several calls.
	front    func(w http.ResponseWriter, r *http.Request, next http.Handler)
	requests atomic.Int64
}

func (l *slowLink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests.Add(1)
	select {
	case <-time.After(time.Millisecond):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	in := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), r.Body)
	in.Header = r.Header
	if l.front != nil && r.URL.Path == "/v1/calls" {
		l.front(w, in, l.handler)
	} else {
		l.handler.ServeHTTP(w, in)
	}
	return w.Result(), nil
}

func linked(t *testing.T, store idem.Store, config admin.Config) (*slowLink, *admin.Client) {
	t.Helper()
	g, err := idem.New(store)
	require.NoError(t, err)
	h := admin.New(g, config)
	t.Cleanup(func() { require.NoError(t, errors.Join(h.Close(), g.Close())) })
	link := &slowLink{handler: h}
	c, err := admin.Connect(t.Context(), &http.Client{Transport: link}, "http://service/")
	require.NoError(t, err)
	link.requests.Store(0)
	return link, c
}

func crowd(call func(n int)) {
	var all sync.WaitGroup
	for n := range crowdSize {
		all.Go(func() { call(n) })
	}
	all.Wait()
}

func numbered(n int) idem.Record {
	id, now := strconv.Itoa(n), time.Now()
	return idem.Record{
		Key: idem.Key{Scope: "order", ID: id}, State: idem.Completed, Attempt: 1, Value: []byte("made " + id),
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
}

// lifeOfKey makes every call with every ordinary outcome.
func lifeOfKey(ctx context.Context, t *testing.T, c *admin.Client, n int) {
	rec := numbered(n)
	_, err := c.Get(ctx, rec.Key)
	assert.ErrorIs(t, err, idem.ErrNotFound)
	created, err := c.Create(ctx, rec)
	assert.NoError(t, err)
	met, err := c.Create(ctx, rec)
	assert.ErrorIs(t, err, idem.ErrConflict)
	assert.Equal(t, created.Version, met.Version)
	assert.Equal(t, rec.Value, met.Value)
	rec.Value = append(rec.Value, " again"...)
	swapped, err := c.Swap(ctx, created.Version, rec)
	assert.NoError(t, err)
	read, err := c.Get(ctx, rec.Key)
	assert.NoError(t, err)
	assert.Equal(t, swapped.Version, read.Version)
	assert.Equal(t, rec.Value, read.Value)
	assert.ErrorIs(t, c.Delete(ctx, rec.Key, created.Version), idem.ErrConflict)
	assert.NoError(t, c.Delete(ctx, rec.Key, swapped.Version))
}

func TestConcurrentCallsShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{Log: slog.NewTextHandler(&log, nil)})
		crowd(func(n int) { lifeOfKey(t.Context(), t, c, n) })
		require.Less(t, link.requests.Load(), int64(crowdSize))
		require.Equal(t, 2*crowdSize, strings.Count(log.String(), "done=false"))
		require.Equal(t, 3*crowdSize, strings.Count(log.String(), `call="PUT /v1/record"`))
		require.Equal(t, 2*crowdSize, strings.Count(log.String(), `call="DELETE /v1/record"`))
	})
}

// listContext cannot be compared.
type listContext struct {
	context.Context
	_ []string
}

func TestCallsWithOtherContextsTravelAlone(t *testing.T) {
	type user struct{}
	synctest.Test(t, func(t *testing.T) {
		link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{})
		crowd(func(n int) {
			ctx := context.WithValue(t.Context(), user{}, n)
			if n%2 == 0 {
				ctx = listContext{Context: t.Context()}
			}
			_, err := c.Create(ctx, numbered(n))
			assert.NoError(t, err)
		})
		require.EqualValues(t, crowdSize, link.requests.Load())
	})
}

func TestRejectedCallsAreSentAlone(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound, http.StatusRequestEntityTooLarge} {
		synctest.Test(t, func(t *testing.T) {
			link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{})
			link.front = func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(status) }
			crowd(func(n int) { lifeOfKey(t.Context(), t, c, n) })
		})
	}
}

func TestUnansweredWritesAreNotRepeated(t *testing.T) {
	for name, status := range map[string]int{"no body": http.StatusOK, "bad gateway": http.StatusBadGateway} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{})
				link.front = func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					next.ServeHTTP(httptest.NewRecorder(), r)
					w.WriteHeader(status)
				}
				var unknown atomic.Int64
				crowd(func(n int) {
					if _, err := c.Create(t.Context(), numbered(n)); err != nil {
						assert.ErrorIs(t, err, admin.ErrUnreachable)
						unknown.Add(1)
					}
				})
				require.Positive(t, unknown.Load())
				crowd(func(n int) {
					_, err := c.Get(t.Context(), numbered(n).Key)
					assert.NoError(t, err)
				})
			})
		})
	}
}

func TestWaitingCallsEndWithTheirContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		crowd(func(n int) {
			_, err := c.Create(ctx, numbered(n))
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		})
	})
}

func TestReadOnlyRejectsEachCombinedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{ReadOnly: true})
		crowd(func(n int) {
			rec := numbered(n)
			_, err := c.Create(t.Context(), rec)
			assert.ErrorIs(t, err, idem.ErrReadOnly)
			assert.ErrorIs(t, c.Delete(t.Context(), rec.Key, 1), idem.ErrReadOnly)
			_, err = c.Get(t.Context(), rec.Key)
			assert.ErrorIs(t, err, idem.ErrNotFound)
		})
		require.Less(t, link.requests.Load(), int64(crowdSize))
	})
}

func TestCombinedCallsFitAReverseProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link, c := linked(t, idem.NewMemoryStore(idem.MemoryConfig{}), admin.Config{})
		link.front = func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			body, err := io.ReadAll(r.Body)
			assert.NoError(t, err)
			assert.Less(t, len(body), 1<<20)
			r.Body = io.NopCloser(bytes.NewReader(body))
			next.ServeHTTP(w, r)
		}
		crowd(func(n int) {
			rec := numbered(n)
			rec.Value = make([]byte, 10_000)
			_, err := c.Create(t.Context(), rec)
			assert.NoError(t, err)
		})
		require.Less(t, link.requests.Load(), int64(crowdSize/10))
	})
}

func TestMalformedCallsChangeNothing(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	rec, err := a.guard.Store().Get(t.Context(), idem.Key{Scope: "order", ID: "1"})
	require.NoError(t, err)
	remove := string(binary.AppendUvarint([]byte("\x03\x07order/1"), rec.Version)) + "\x00"
	for name, body := range map[string]string{
		"too few":           "\x02" + remove,
		"too many":          "\xff\x7f" + remove,
		"trailing data":     "\x01" + remove + "\x00",
		"unknown operation": "\x02" + remove + "\x09\x07order/3\x00\x00",
		"invalid key":       "\x02" + remove + "\x00\x05order\x00\x00",
	} {
		status, _ := a.call(t, "POST", "/v1/calls", body)
		require.Equal(t, http.StatusBadRequest, status, name)
	}
	_, err = a.guard.Store().Get(t.Context(), rec.Key)
	require.NoError(t, err)
}

// panickingStore panics in Delete.
type panickingStore struct{ idem.Store }

func (panickingStore) Delete(context.Context, idem.Key, uint64) error { panic("broken store") }

func TestPanicOfACombinedCallReachesTheServer(t *testing.T) {
	t.Parallel()
	g, err := idem.New(panickingStore{idem.NewMemoryStore(idem.MemoryConfig{})}, idem.WithSecret(make([]byte, 32)))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	h := admin.New(g, admin.Config{})
	defer func() { require.NoError(t, h.Close()) }()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/calls", strings.NewReader("\x01\x03\x07order/1\x01\x00"))
	require.PanicsWithValue(t, "broken store", func() { h.ServeHTTP(httptest.NewRecorder(), r) })
}
