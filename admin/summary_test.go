package admin_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// TestSummary compares a local count with the service's own, and with one over the records of a service without the route.
func TestSummary(t *testing.T) {
	t.Parallel()
	store, now := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().UTC().Truncate(time.Second)
	for i := range 2900 {
		rec := idem.Record{
			Key: idem.Key{Scope: fmt.Sprint("s", i%7), ID: fmt.Sprint(i)}, State: idem.Completed, Kind: "func", Value: make([]byte, i%50),
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Duration(3000-i) * time.Hour),
		}
		switch i % 100 {
		case 0:
			rec.State = idem.Interrupted
		case 1:
			rec.Kind = "http.chunk"
		}
		_, err := store.Create(t.Context(), rec)
		require.NoError(t, err)
	}
	g, err := idem.New(store)
	require.NoError(t, err)
	api := admin.New(g, admin.Config{ReadOnly: true})
	t.Cleanup(func() { require.NoError(t, api.Close()); require.NoError(t, g.Close()) })
	count := func(s idem.Store, deadline time.Time) *summary.Summary {
		sum := summary.New(now, 3, nil)
		for sum.Deadline = deadline; !sum.Done; {
			if client, ok := s.(*admin.Client); ok {
				require.NoError(t, admin.Internal.Searcher(client).Summarize(t.Context(), sum))
			} else {
				require.NoError(t, sum.Read(t.Context(), shown.NewJudge(s)))
			}
		}
		return sum
	}
	want := count(store, time.Time{})
	for _, missing := range []string{"/v1/records", "/v1/summary"} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.URL.Path = strings.Replace(r.URL.Path, missing, "/v1/missing", 1)
			api.ServeHTTP(w, r)
		}))
		t.Cleanup(service.Close)
		client, err := admin.Connect(t.Context(), service.Client(), service.URL)
		require.NoError(t, err)

		got := count(client, time.Time{})
		require.Empty(t, got.Next, missing)
		require.EqualValues(t, 2900-29, got.Records, missing)
		require.Equal(t, 29, got.Attempts.Count, missing)
		require.Equal(t, want.States, got.States, missing)
		require.Equal(t, want.Scopes.First, got.Scopes.First, missing)
		require.Equal(t, want.Largest.First, got.Largest.First, missing)
		require.Equal(t, want.Interrupted.First, got.Interrupted.First, missing)

		partial := count(client, now)
		require.NotEmpty(t, partial.Next, missing)
		require.Less(t, partial.Records, got.Records, missing)
	}
}
