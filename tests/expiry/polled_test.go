package expiry_test

import (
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
	"github.com/idembolt/idem/internal/testkit/polled"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tests/internal/hook"
	"github.com/idembolt/idem/tiered"
)

func TestReplayNeverExtends(t *testing.T) {
	config := idem.BoltConfig{Grace: -1, Secret: []byte("0123456789abcdef0123456789abcdef")}
	file := func(t *testing.T) idem.Store { return open(t, newPath(t), config) }
	place := func(name string) func(*testing.T) polled.Call {
		return func(t *testing.T) polled.Call {
			store := storeFor(t, name, newPath(t))
			t.Cleanup(func() { require.NoError(t, store.(io.Closer).Close()) })
			return polled.Do(t, store)
		}
	}
	for name, subject := range map[string]func(*testing.T) polled.Call{
		"memory": place("memory"), "shared": place("shared"), "tree": place("tree"), "journal": place("journal"),
		"tiered": func(t *testing.T) polled.Call {
			store, err := tiered.New(file(t), file(t), tiered.Config{})
			require.NoError(t, err)
			return polled.Do(t, store)
		},
		"migration":   func(t *testing.T) polled.Call { return movedHalfway(t, file(t), file(t)) },
		"http chunks": func(t *testing.T) polled.Call { return chunkedResponses(t, file(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { polled.Check(t, polled.FakeTime, subject(t)) })
		})
	}
}

// movedHalfway switches to the new store in the middle of the retention, so that a replay moves each record.
func movedHalfway(t *testing.T, from, to idem.Store) polled.Call {
	store, err := migrate.Move(t.Context(), from, to)
	require.NoError(t, err)
	call, began := polled.Do(t, store), time.Now()
	t.Cleanup(func() { require.Equal(t, migrate.Moving, store.Phase()) })
	return func(key idem.Key, retention time.Duration, work func() error) error {
		if time.Since(began) >= polled.FakeTime.Retention/2 {
			require.NoError(t, store.Switch(t.Context()))
		}
		return call(key, retention, work)
	}
}

// chunkedResponses also requires that every replay has the whole body, and leaves the expiry of its chunks unchanged.
func chunkedResponses(t *testing.T, store idem.Store) polled.Call {
	g, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	body, expiries := strings.Repeat("x", 4096), map[idem.Key]time.Time{}
	return func(key idem.Key, retention time.Duration, work func() error) error {
		policy := idem.API
		policy.Retention, policy.RetryWindow = retention, 0
		protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return key.Scope, nil },
			idemhttp.Policy(policy), idemhttp.MaxResponse(1024), idemhttp.MaxStored(1<<20))
		require.NoError(t, err)
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
		r.Header.Set(idemhttp.HeaderKey, "0123456789abcdef-"+key.ID)
		protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if work() != nil {
				w.WriteHeader(http.StatusPaymentRequired)
			}
			_, _ = io.WriteString(w, body) // the recorded body is compared below
		})).ServeHTTP(w, r)
		require.Equal(t, body, w.Body.String())
		for rec, err := range store.Scan(t.Context(), idem.Query{}) {
			require.NoError(t, err)
			if known, ok := expiries[rec.Key]; ok {
				require.Equal(t, known, rec.ExpiresAt, rec.Key)
			} else if rec.Kind == idemhttp.ChunkKind {
				expiries[rec.Key] = rec.ExpiresAt
			}
		}
		require.NotEmpty(t, expiries)
		return nil
	}
}

func storeFor(t *testing.T, place, path string) idem.Store {
	switch place {
	case "memory":
		return idem.NewMemoryStore(idem.MemoryConfig{})
	case "shared":
		s, err := idem.OpenTransient(t.Context(), path, noGrace)
		require.NoError(t, err)
		return s
	case "tree":
		return open(t, path, noGrace)
	}
	return open(t, path, hook.WithJournal(noGrace))
}
