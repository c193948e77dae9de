package admin_test

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// wokenStore has been suspended since the key "woken" was claimed, which extends that lease.
type wokenStore struct{ *idem.MemoryStore }

func (wokenStore) LeaseRuns(rec idem.Record) bool { return rec.Key.ID == "woken" }

func TestClientLetsTheServiceJudgeAnEndedLease(t *testing.T) {
	t.Parallel()
	store := wokenStore{idem.NewMemoryStore(idem.MemoryConfig{})}
	g, err := idem.New(store)
	require.NoError(t, err)
	api := admin.New(g, admin.Config{})
	defer func() { require.NoError(t, api.Close()) }()
	service := httptest.NewServer(api)
	defer service.Close()
	client, err := admin.Connect(t.Context(), service.Client(), service.URL)
	require.NoError(t, err)

	claim := func(id string) idem.Record {
		rec, err := store.Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "job", ID: id}, State: idem.Processing, Owner: "a job",
			LeaseUntil: time.Now().Add(-time.Hour), ExpiresAt: time.Now().Add(time.Hour),
		})
		require.NoError(t, err)
		return rec
	}
	woken, stalled := claim("woken"), claim("stalled")
	replaced, removed := woken, woken
	replaced.Owner, removed.Key.ID = "its predecessor", "removed"
	require.True(t, idem.Running(client, woken))
	for _, rec := range []idem.Record{stalled, replaced, removed} {
		require.False(t, idem.Running(client, rec), rec)
	}
	service.Close()
	require.True(t, idem.Running(client, stalled), "without an answer, the work may be running")
}
