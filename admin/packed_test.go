package admin_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// TestLists compares what a client lists with what is in the store, and cuts the answer off at every byte: no record is ever missing
// without an error.
func TestLists(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	defer g.Close()
	for i, end := range []error{nil, nil, idem.Unknown(errors.New("no answer")), idem.Permanent(errors.New("declined"))} {
		key := idem.Key{Scope: "order", ID: strconv.Itoa(i)}
		for range i + 1 {
			_, _ = idem.Do(t.Context(), g, key, "a", func(context.Context, *idem.Attempt) (string, error) { return "made", end })
		}
		_, err = idem.Do(t.Context(), g, key, "other", func(context.Context, *idem.Attempt) (string, error) { return "", nil })
		require.ErrorIs(t, err, idem.ErrMismatch)
	}
	now := g.Store().(*idem.BoltStore).Now()
	_, err = g.Store().Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "order", ID: "run"}, State: idem.Processing, Owner: "r:gone", LeaseUntil: now.Add(time.Hour), ExpiresAt: now.Add(2 * time.Hour),
	})
	require.NoError(t, err)

	api := admin.New(g, admin.Config{})
	defer api.Close()
	atMost, sent := 1<<20, 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		api.ServeHTTP(answer, r)
		body := answer.Body.Bytes()
		if r.URL.Path == "/v1/records" {
			sent = len(body)
			body = body[:min(len(body), atMost)]
		}
		w.WriteHeader(answer.Code)
		_, _ = w.Write(body)
	}))
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	list := func(store idem.Store, q idem.Query) (records []idem.Record, err error) {
		for rec, err := range store.Scan(t.Context(), q) {
			if err != nil {
				return records, err
			}
			records = append(records, rec)
		}
		return records, nil
	}
	for _, q := range []idem.Query{{}, {OmitValues: true}, {Prefix: "order/2"}, {After: "order/1"}} {
		want, err := list(g.Store(), q)
		require.NoError(t, err)
		got, err := list(c, q)
		require.NoError(t, err)
		require.NotEmpty(t, got)
		require.Equal(t, want, got)
	}
	part, err := admin.Internal.Searcher(c).Search(t.Context(), idem.Query{}, selector.InStates("interrupted"), 10)
	require.NoError(t, err)
	require.Len(t, part.Found, 2)
	require.False(t, *part.Found[1].OwnerAlive)

	_, err = list(c, idem.Query{})
	require.NoError(t, err)
	for atMost = range sent {
		_, err := list(c, idem.Query{})
		require.ErrorIs(t, err, admin.ErrUnreachable, "%d bytes of %d", atMost, sent)
	}
}
