package upgrade_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// eachSeenList runs a test on a copy of every seen.db, at the time at which it was closed. The test closes the guards that it opens.
func eachSeenList(t *testing.T, test func(t *testing.T, open func() *idem.Guard)) {
	opens := map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared}
	for _, release := range stored.ReleasesSince(t, root, "3b4a6536") {
		for name, open := range opens {
			t.Run(release+"/"+name, func(t *testing.T) {
				db := stored.Unpack(t, "testdata/"+release+"/seen.db")
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(heldAt.Add(seenRenewal)))
					test(t, func() *idem.Guard {
						g, err := open(db)
						require.NoError(t, err)
						return g
					})
				})
			})
		}
	}
}

func TestAppendedCounts(t *testing.T) {
	t.Parallel()
	eachSeenList(t, func(t *testing.T, open func() *idem.Guard) {
		const recorded = 1 + seenPrograms // the renewal was a replay too
		g := open()
		requireReplays(t, g, recorded)
		callSeen(t, g, "duplicate", "original")
		hourly(t, g, "a write, which commits the counts")
		require.NoError(t, g.Close())

		g = open()
		requireReplays(t, g, recorded+1)
		require.NoError(t, g.Close())
	})
}

func requireReplays(t *testing.T, g *idem.Guard, want int) {
	t.Helper()
	found := 0
	for rec, err := range g.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		if rec.Key != hourlyKey {
			require.EqualValues(t, want, rec.Replays, rec.Key)
			found++
		}
	}
	require.Equal(t, seenKeys, found)
}

// A renewed record lasts for the retention plus a quarter.
func TestRenewedRecords(t *testing.T) {
	t.Parallel()
	eachSeenList(t, func(t *testing.T, open func() *idem.Guard) {
		g := open()
		time.Sleep(seenRetention + seenRetention/4 - time.Minute)
		callSeen(t, g, "too early", "original")
		time.Sleep(2 * time.Minute)
		callSeen(t, g, "again", "again")
		require.NoError(t, g.Close())
	})
}
