package guard_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const day = 24 * time.Hour

var listedKey = idem.Key{Scope: "list", ID: "item"}

// planted stores a record of listedKey that expires in an hour.
func planted(t *testing.T, s idem.Store, edit func(*idem.Record)) idem.Record {
	t.Helper()
	now := idem.StoreNow(s)
	rec := idem.Record{
		Key: listedKey, State: idem.Completed, Kind: "func", Attempt: 1, Value: []byte("1"),
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
	edit(&rec)
	rec, err := s.Create(t.Context(), rec)
	require.NoError(t, err)
	return rec
}

func asImported(rec *idem.Record) {
	rec.Kind, rec.Note, rec.Value, rec.ValueOmitted = kind.Imported, note.Imported(0), nil, 1
}

func TestSlidingRetentionByState(t *testing.T) {
	t.Parallel()
	claim := func(lease time.Duration) func(*idem.Record) {
		return func(r *idem.Record) { r.State, r.Owner, r.LeaseUntil = idem.Processing, "o", r.UpdatedAt.Add(lease) }
	}
	for name, c := range map[string]struct {
		edit    func(*idem.Record)
		want    error
		renewed bool
	}{
		"completed":   {func(*idem.Record) {}, nil, true},
		"failed":      {func(r *idem.Record) { r.State, r.Error = idem.Failed, "no" }, idem.ErrFailed, true},
		"interrupted": {func(r *idem.Record) { r.State = idem.Interrupted }, idem.ErrInterrupted, true},
		"killed":      {claim(-time.Second), idem.ErrInterrupted, true},
		"running":     {claim(time.Minute), idem.ErrInProgress, false},
		"imported":    {asImported, idem.ErrValueNotKept, true},
		"imported 402": {func(r *idem.Record) {
			asImported(r)
			r.Note = note.Imported(402)
		}, idem.ErrFailed, true},
		"table row": {func(r *idem.Record) { r.Kind = "table" }, idem.ErrMismatch, false},
	} {
		g := memoryGuard(t, idem.WithRetention(4*day), idem.WithSlidingRetention())
		before := planted(t, g.Store(), c.edit)
		_, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
		require.ErrorIs(t, err, c.want, name)
		after, err := g.Store().Get(t.Context(), listedKey)
		require.NoError(t, err)
		require.Equal(t, c.renewed, after.ExpiresAt.After(before.UpdatedAt.Add(4*day)), name)
		require.Equal(t, before.UpdatedAt, after.UpdatedAt, name)
		require.Equal(t, before.State, after.State, name)
		require.Equal(t, before.Fence(), after.Fence(), name)
	}
}

func TestRenewalKeepsReplayCounts(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	for i, retention := range []time.Duration{day, day, 2 * day, 3 * day} {
		res, err := idem.Do(t.Context(), g, listedKey, nil, returns(1, nil), idem.WithRetention(retention), idem.WithSlidingRetention())
		require.NoError(t, err)
		require.Equal(t, i > 0, res.Replayed)
	}
	path := boltOf(g).Path()
	require.NoError(t, g.Close())
	g, err := idem.Open(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	var replays uint64
	for rec, err := range g.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		replays += rec.Replays
	}
	require.EqualValues(t, 3, replays)
}

type noSwaps struct{ *idem.MemoryStore }

func (noSwaps) Swap(context.Context, uint64, idem.Record) (idem.Record, error) {
	return idem.Record{}, idem.ErrReadOnly
}

func TestFailedRenewalIsLogged(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	g := guardOn(t, noSwaps{idem.NewMemoryStore(idem.MemoryConfig{})}, idem.WithSlidingRetention(), idem.WithLogger(slog.NewTextHandler(&log, nil)))
	planted(t, g.Store(), func(*idem.Record) {})
	res, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
	require.Contains(t, log.String(), "WARN")
	require.Contains(t, log.String(), "renew")
}

func TestLargeResponseLivesAsLongAsItsRecord(t *testing.T) {
	t.Parallel()
	body := bytes.Repeat([]byte("x"), 600<<10)
	for name, sliding := range map[string]bool{"renewed": true, "inherited": false} {
		synctest.Test(t, func(t *testing.T) {
			store, runs := idem.NewMemoryStore(idem.MemoryConfig{}), 0
			post := func(opts ...idem.Option) *httptest.ResponseRecorder {
				g := guardOn(t, store, append(opts, idem.WithRecovery(idem.Rerun()))...)
				wrap, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil },
					idemhttp.MaxResponse(1024), idemhttp.MaxStored(1<<20))
				require.NoError(t, err)
				w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
				r.Header.Set("Idempotency-Key", "0b0e4c1e-6f3a-4d0a-9c55-3d1f2a7b8c90")
				wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					runs++
					_, _ = w.Write(body)
				})).ServeHTTP(w, r)
				return w
			}
			var opts []idem.Option
			post()
			if sliding {
				opts = append(opts, idem.WithSlidingRetention())
			} else { // an interrupted attempt that an operator has extended
				rec, err := store.Get(t.Context(), idem.Key{Scope: "shop", ID: "0b0e4c1e-6f3a-4d0a-9c55-3d1f2a7b8c90"})
				require.NoError(t, err)
				rec.State, rec.Value, rec.ExpiresAt, runs = idem.Interrupted, nil, time.Now().Add(30*day), 0
				_, err = store.Swap(t.Context(), rec.Version, rec)
				require.NoError(t, err)
			}
			for range 10 {
				time.Sleep(20 * time.Hour)
				require.Equal(t, len(body), post(opts...).Body.Len(), name)
			}
			require.Equal(t, 1, runs, name)
		})
	}
}

// TestListedItemsRunOnce works through a changing list on most of 400 days. Some calls start only a portion, and some die.
func TestListedItemsRunOnce(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const retention, listed = 20 * day, 30
		random, path := rand.New(rand.NewPCG(1, 2)), filepath.Join(t.TempDir(), "idem.db")
		runs, lastListed, list, added := map[string]int{}, map[string]time.Time{}, []string{}, 0
		var sizes []int64
		for range 400 {
			time.Sleep(day)
			for len(list) < listed {
				added++
				list = append(list, strconv.Itoa(added))
			}
			if random.IntN(4) == 0 {
				continue
			}
			g, err := idem.OpenShared(path, idem.WithRetention(retention), idem.WithSlidingRetention())
			require.NoError(t, err)
			quota, reached := random.IntN(6), len(list)
			if random.IntN(8) == 0 {
				reached = random.IntN(len(list))
			}
			for _, id := range list[:reached] {
				key := idem.Key{Scope: "list", ID: id}
				action, _, err := g.Predict(t.Context(), key, nil)
				require.NoError(t, err)
				if action == idem.ActionRun {
					if quota--; quota < 0 {
						continue
					}
				}
				lastListed[id] = time.Now()
				_, err = idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (struct{}, error) {
					if runs[id]++; random.IntN(10) == 0 {
						return struct{}{}, idem.Unknown(errors.New("killed"))
					}
					return struct{}{}, nil
				})
				if err != nil {
					require.ErrorIs(t, err, idem.ErrInterrupted)
				}
				require.Equal(t, 1, runs[id], id)
			}
			require.NoError(t, g.Close())
			g, err = idem.OpenShared(path)
			require.NoError(t, err)
			for rec, err := range g.Store().Scan(t.Context(), idem.Query{Expired: true}) {
				require.NoError(t, err)
				kept := retention + retention/4
				if rec.State == idem.Interrupted {
					kept = 97 * day
				}
				require.LessOrEqual(t, time.Since(lastListed[rec.Key.ID]), kept, rec.Key)
			}
			require.NoError(t, g.Close())
			info, err := os.Stat(path)
			require.NoError(t, err)
			sizes = append(sizes, info.Size())
			gone := 1 + random.IntN(len(list)-2) // the first item stays throughout
			list = append(list[:gone], list[gone+2:]...)
		}
		require.Greater(t, len(runs), 400)
		require.LessOrEqual(t, sizes[len(sizes)-1], sizes[len(sizes)/2]*5/4)
	})
}
