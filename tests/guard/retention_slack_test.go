package guard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

const (
	month          = 30 * day
	monthWithSlack = month + month/4
)

func listedRecord(t *testing.T, g *idem.Guard) idem.Record {
	t.Helper()
	rec, err := g.Store().Get(t.Context(), listedKey)
	require.NoError(t, err)
	return rec
}

// The calls are on day 0, on any day of the first month, and 31 days later: for example on days 0, 7 and 38.
func TestSlidingMonthSurvives31DaysAfterAnyCall(t *testing.T) {
	t.Parallel()
	for second := range time.Duration(32) {
		synctest.Test(t, func(t *testing.T) {
			g := memoryGuard(t, idem.WithRetention(month), idem.WithSlidingRetention())
			first, err := idem.Do(t.Context(), g, listedKey, nil, returns(1, nil))
			require.NoError(t, err)
			time.Sleep(second * day)
			res, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
			require.NoError(t, err)
			require.Equal(t, second > 5, res.Record.Version != first.Record.Version, "renewed on day %d", second)
			time.Sleep(31*day + time.Hour)
			_, err = idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
			require.NoError(t, err)
		})
	}
}

func TestEveryOutcomeGetsTheSlackOnce(t *testing.T) {
	t.Parallel()
	failure := errors.New("no")
	for _, outcome := range []error{nil, idem.Permanent(failure), idem.Unknown(failure), idem.Retryable(failure)} {
		for _, retention := range []time.Duration{month, idem.MaxRetention} {
			synctest.Test(t, func(t *testing.T) {
				g := memoryGuard(t, idem.WithRetention(retention), idem.WithSlidingRetention(), idem.WithRecovery(idem.Rerun()))
				want := retention + retention/4
				work := func(context.Context, *idem.Attempt) (int, error) {
					for range 2 { // a kill would leave the claim, before or after a renewal of its lease
						claim := listedRecord(t, g)
						require.Equal(t, want, claim.ExpiresAt.Sub(claim.LeaseUntil))
						time.Sleep(time.Minute)
					}
					return 1, outcome
				}
				for input := range 3 {
					_, err := idem.Do(t.Context(), g, listedKey, input, work, idem.WithKeepFailure(), idem.WithRerunOnChange())
					require.Equal(t, outcome == nil, err == nil, err)
					require.Equal(t, want, time.Until(listedRecord(t, g).ExpiresAt))
				}
			})
		}
	}
}

func TestSlackAfterAnInterruption(t *testing.T) {
	t.Parallel()
	done := idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return idem.Done(1), nil })
	for name, finish := range map[string]func(*idem.Guard) error{
		"Do": func(g *idem.Guard) error {
			_, err := idem.Do(t.Context(), g, listedKey, nil, returns(1, nil), idem.WithRecovery(idem.Rerun()))
			return err
		},
		"DoTx": func(g *idem.Guard) error {
			_, err := idem.DoTx(t.Context(), g, listedKey, nil, func(context.Context, *idem.Tx) (int, error) { return 1, nil }, idem.WithRecovery(idem.Rerun()))
			return err
		},
		"Reconcile": func(g *idem.Guard) error {
			_, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t), idem.WithRecovery(done))
			return err
		},
		"Settle": func(g *idem.Guard) error {
			_, err := g.Settle(t.Context(), listedKey, idem.Done(1), "checked")
			return err
		},
	} {
		for _, left := range []time.Duration{day, 35 * day, 90 * day} {
			g := openTxGuard(t, idem.WithRetention(month), idem.WithSlidingRetention())
			planted(t, g.Store(), func(r *idem.Record) { r.State, r.ExpiresAt = idem.Interrupted, r.UpdatedAt.Add(left) })
			require.NoError(t, finish(g), name)
			rec := listedRecord(t, g)
			require.Equal(t, max(left, monthWithSlack), rec.ExpiresAt.Sub(rec.UpdatedAt).Round(time.Hour), name)
		}
	}
}

func TestNewChunksGetTheSlack(t *testing.T) {
	t.Parallel()
	for want, opts := range map[time.Duration][]idem.Option{month: nil, monthWithSlack: {idem.WithSlidingRetention()}} {
		g := memoryGuard(t, append(opts, idem.WithRetention(month))...)
		wrap, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil },
			idemhttp.MaxResponse(1024), idemhttp.MaxStored(1<<20))
		require.NoError(t, err)
		key := idem.Key{Scope: "shop", ID: "0b0e4c1e-6f3a-4d0a-9c55-3d1f2a7b8c90"}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
		r.Header.Set("Idempotency-Key", key.ID)
		wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write(make([]byte, 600<<10))
		})).ServeHTTP(httptest.NewRecorder(), r)

		rec, err := g.Store().Get(t.Context(), key)
		require.NoError(t, err)
		require.Equal(t, want, rec.ExpiresAt.Sub(rec.UpdatedAt))
		chunks := 0
		for chunk, err := range g.Store().Scan(t.Context(), idem.Query{Prefix: idemhttp.ChunkKind}) {
			require.NoError(t, err)
			require.WithinRange(t, chunk.ExpiresAt, rec.ExpiresAt, rec.ExpiresAt.Add(day))
			require.Less(t, chunk.Version, rec.Version, "the chunk was rewritten")
			chunks++
		}
		require.Positive(t, chunks)
	}
}
