package change

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/bulk"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// expiredInRuns is more than a batch, and few enough that a service's background leaves them alone.
const expiredInRuns, liveInRuns = 3000, 15000

// withRuns returns an app whose closed store has expired records in runs. They were written on the fake clock, in the year 2000.
func withRuns(t *testing.T) *app.App {
	t.Helper()
	a, _ := newTestApp(t, 0)
	a.Flags.DB += "2"
	synctest.Test(t, func(t *testing.T) {
		s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.BoltConfig{SegmentBytes: 1 << 20, Grace: -1})
		require.NoError(t, err)
		errs := make([]error, expiredInRuns+liveInRuns)
		var writers sync.WaitGroup
		for i := range errs {
			rec := testRecord(s, fmt.Sprintf("%05d", i))
			if i%(len(errs)/expiredInRuns) != 0 {
				rec.ExpiresAt = rec.ExpiresAt.AddDate(100, 0, 0)
			}
			writers.Go(func() { _, errs[i] = s.Create(t.Context(), rec) })
			if i%bulk.WritesAtOnce == 0 {
				writers.Wait()
			}
		}
		writers.Wait()
		require.NoError(t, errors.Join(append(errs, s.Close())...))
	})
	return a
}

func previewExpired(t *testing.T, a *app.App) (*purgeCommand, *purgePlan) {
	t.Helper()
	c := &purgeCommand{selection: selection{App: a}, expired: true}
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	return c, plan
}

func TestExpiryCountsWhatItRemoves(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, remove := range map[string]func(*testing.T, *app.App) int{
		"closed file": func(t *testing.T, a *app.App) int {
			c, plan := previewExpired(t, a)
			endTurn := func() { retry.Sleep(t.Context(), app.HoldTime) }
			require.NoError(t, c.expire(t.Context(), plan, endTurn))
			return plan.Deleted
		},
		"socket": func(t *testing.T, a *app.App) int {
			g, err := idem.Open(a.Flags.DB, admin.Socket(admin.Config{}), idem.WithBolt(idem.BoltConfig{Grace: -1}))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			c, plan := previewExpired(t, a)
			require.NoError(t, c.delete(t.Context(), plan))
			return plan.Deleted
		},
		"janitor": func(t *testing.T, a *app.App) int {
			s, err := idem.OpenTransient(t.Context(), a.Flags.DB, idem.BoltConfig{})
			require.NoError(t, err)
			first := make(chan int, 1)
			var once sync.Once
			j, err := idem.StartJanitor(s, idem.JanitorConfig{
				Interval: time.Millisecond,
				OnRound:  func(removed int, _ error) { once.Do(func() { first <- removed }) },
			})
			require.NoError(t, err)
			removed := <-first
			require.NoError(t, errors.Join(j.Close(), s.Close()))
			return removed
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := withRuns(t)
			require.Equal(t, expiredInRuns, remove(t, a))
			_, after := previewExpired(t, a)
			require.Zero(t, after.Matched)
			require.EqualValues(t, liveInRuns, countRecords(t, a))
		})
	}
}
