package admin_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// TestBatchesOfAService reads a batch from the summary of a service, and from its records if that is unusable.
func TestBatchesOfAService(t *testing.T) {
	t.Parallel()
	store, now := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().UTC().Truncate(time.Second)
	argv, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte("true")}})
	require.NoError(t, err)
	for id, rec := range map[string]idem.Record{"1": {State: idem.Completed}, "2": {State: idem.Interrupted, Resume: true, Error: "exit 1\nprivate"}} {
		rec.Key, rec.Kind, rec.Fingerprint = idem.Key{Scope: "job", ID: id}, "run", argv
		rec.CreatedAt, rec.UpdatedAt, rec.ExpiresAt = now, now, now.Add(time.Hour)
		_, err := store.Create(t.Context(), rec)
		require.NoError(t, err)
	}
	g, err := idem.New(store)
	require.NoError(t, err)
	api := admin.New(g, admin.Config{ReadOnly: true})
	t.Cleanup(func() { require.NoError(t, api.Close()); require.NoError(t, g.Close()) })
	without := func(field string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/summary" {
				api.ServeHTTP(w, r)
				return
			}
			answer := httptest.NewRecorder()
			api.ServeHTTP(answer, r)
			_, _ = w.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(field), []byte(`"unknown"`)))
		}
	}
	for _, handler := range []http.Handler{api, without(`"attention"`)} {
		service := httptest.NewServer(handler)
		t.Cleanup(service.Close)
		client, err := admin.Connect(t.Context(), service.Client(), service.URL)
		require.NoError(t, err)
		sum := summary.New(now, 3, nil)
		for !sum.Done {
			require.NoError(t, admin.Internal.Searcher(client).Summarize(t.Context(), sum))
		}
		require.Len(t, sum.Batches.First, 1)
		require.Len(t, sum.Attention.Scopes.First, 1)
		require.EqualValues(t, 1, sum.Attention.Failures.Retryable.Count)
		require.Equal(t, sum.Batches.First[0].Errors, sum.Errors)
		require.EqualValues(t, 1, sum.Batches.First[0].Done)
		require.Equal(t, []*summary.ErrorGroup{{State: "failed", Error: "exit 1", Count: 1, Retryable: 1, Example: "job/2"}}, sum.Batches.First[0].Errors)
		sum = summary.New(now, 3, nil)
		for sum.LastLines = true; !sum.Done; {
			require.NoError(t, admin.Internal.Searcher(client).Summarize(t.Context(), sum))
		}
		require.Equal(t, "exit 1: private", sum.Errors[0].Text())
		part, err := admin.Internal.Searcher(client).Search(t.Context(), idem.Query{}, selector.InStates("failed", "retryable"), 10)
		require.NoError(t, err)
		require.Len(t, part.Found, 1)
	}

	text, err := os.ReadFile("../docs/admin-api.json")
	require.NoError(t, err)
	var d document
	require.NoError(t, json.Unmarshal(text, &d))
	answer := httptest.NewRecorder()
	api.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/summary", nil))
	require.NotContains(t, answer.Body.String(), "private")
	var body any
	require.NoError(t, json.Unmarshal(answer.Body.Bytes(), &body))
	require.NoError(t, d.check(d.Components.Schemas["Summary"], body, "summary"))
}
