package admin_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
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

// The store cannot determine whether an owner lives, as on a Mac.
func TestClientDoesNotAskAgainAboutAnEndedLease(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(*testing.T, *admin.Client, idem.Record) idem.Record{
		"get": func(t *testing.T, c *admin.Client, rec idem.Record) idem.Record {
			rec, err := c.Get(t.Context(), rec.Key)
			require.NoError(t, err)
			return rec
		},
		"conflict": func(t *testing.T, c *admin.Client, rec idem.Record) idem.Record {
			rec, err := c.Create(t.Context(), rec)
			require.Error(t, err)
			return rec
		},
		"scan": func(t *testing.T, c *admin.Client, rec idem.Record) (found idem.Record) {
			for listed, err := range c.Scan(t.Context(), idem.Query{Prefix: rec.Key.String()}) {
				require.NoError(t, err)
				found = listed
			}
			return found
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := wokenStore{idem.NewMemoryStore(idem.MemoryConfig{})}
			g, err := idem.New(store)
			require.NoError(t, err)
			api := admin.New(g, admin.Config{})
			defer func() { require.NoError(t, api.Close()) }()
			var requests atomic.Int64
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				api.ServeHTTP(w, r)
			}))
			defer service.Close()
			client, err := admin.Connect(t.Context(), service.Client(), service.URL)
			require.NoError(t, err)

			claimAndRead := func(id string) idem.Record {
				rec, err := store.Create(t.Context(), idem.Record{
					Key: idem.Key{Scope: "job", ID: id}, State: idem.Processing, Owner: "a job",
					LeaseUntil: time.Now().Add(-time.Hour), ExpiresAt: time.Now().Add(time.Hour),
				})
				require.NoError(t, err)
				rec = read(t, client, rec)
				require.Equal(t, idem.Processing, rec.State)
				return rec
			}
			require.True(t, idem.Running(client, claimAndRead("woken")))
			stalled := claimAndRead("stalled")
			requests.Store(0)
			require.False(t, idem.Running(client, stalled))
			require.Zero(t, requests.Load())
		})
	}
}
