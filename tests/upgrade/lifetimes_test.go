package upgrade_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

const day = 24 * time.Hour

// killedServices lists the killed stores that have NAME.journal, unresolved keys and permanent data.
func killedServices(t *testing.T, test func(t *testing.T, db string)) {
	for _, release := range stored.ReleasesSince(t, root, "056a2512") {
		t.Run(release, func(t *testing.T) { test(t, stored.Unpack(t, "testdata/"+release+"/killed.db")) })
	}
}

// after opens those stores some time after they were written, and lets their grace period pass.
func after(t *testing.T, age time.Duration, test func(*testing.T, *idem.Guard)) {
	killedServices(t, func(t *testing.T, db string) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(heldAt.Add(age)))
			g := stored.Open(t, db)
			time.Sleep(20 * time.Minute)
			test(t, g)
		})
	})
}

func TestKilledServiceNeedsItsJournal(t *testing.T) {
	t.Parallel()
	killedServices(t, func(t *testing.T, db string) {
		require.NoError(t, os.Rename(db+".journal", db+"-wal")) // format 4 demands the new name
		_, err := idem.Open(db)
		require.ErrorIs(t, err, idem.ErrJournal)
	})
}

func TestUnresolvedKeysOutliveTheirRetention(t *testing.T) {
	t.Parallel()
	retentions := map[idem.Key]time.Duration{
		{Scope: "case", ID: "unresolved-interrupted"}: stored.UnresolvedRetention,
		{Scope: "case", ID: "unresolved-failures"}:    stored.UnresolvedRetention,
		{Scope: "case", ID: "unresolved-steps"}:       stored.UnresolvedRetention,
		{Scope: "case", ID: "running"}:                idem.Payments.Retention,
	}
	resolve := func(t *testing.T, g *idem.Guard, key idem.Key) time.Time {
		rec, err := g.Settle(t.Context(), key, idem.Done("confirmed"), "bank statement")
		require.NoError(t, err, key)
		return rec.ExpiresAt
	}
	t.Run("an early outcome has the ordinary expiry", func(t *testing.T) {
		after(t, day, func(t *testing.T, g *idem.Guard) {
			for key, retention := range retentions {
				require.WithinDuration(t, heldAt.Add(retention), resolve(t, g, key), time.Hour, key)
			}
		})
	})
	t.Run("a late outcome begins the retention again", func(t *testing.T) {
		after(t, 89*day, func(t *testing.T, g *idem.Guard) {
			_, err := idem.Do(t.Context(), g, idem.Key{Scope: "case", ID: "unresolved-interrupted"}, 1,
				func(context.Context, *idem.Attempt) (string, error) { return "ran again", nil })
			require.ErrorIs(t, err, idem.ErrInterrupted)
			for key, retention := range retentions {
				require.WithinDuration(t, idem.StoreNow(g.Store()).Add(retention), resolve(t, g, key), time.Second, key)
			}
		})
	})
	t.Run("a forgotten key expires", func(t *testing.T) {
		after(t, 98*day, func(t *testing.T, g *idem.Guard) {
			for key := range retentions {
				_, err := g.Store().Get(t.Context(), key)
				require.ErrorIs(t, err, idem.ErrNotFound, key)
			}
		})
	})
}

func TestPermanentDataOutlivesEveryRetention(t *testing.T) {
	t.Parallel()
	after(t, 2*idem.MaxRetention, func(t *testing.T, g *idem.Guard) {
		stored.PermanentRows(&stored.Run{T: t, Guard: g})
		stored.PermanentStates(&stored.Run{T: t, Guard: g})
	})
}
