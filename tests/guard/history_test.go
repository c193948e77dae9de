package guard_test

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestHistory: what became of calls, why they failed and how long functions ran is in the file, by hour and scope.
func TestHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path, declined := filepath.Join(t.TempDir(), "idem.db"), errors.New("declined")
		g, err := idem.Open(path, idem.WithError("card-declined", declined))
		require.NoError(t, err)
		call := func(scope, id string, ran time.Duration, fnErr error) {
			_, _ = idem.Do(t.Context(), g, idem.Key{Scope: scope, ID: id}, nil, sleeps(ran, 1, fnErr))
		}
		begin := idem.StoreNow(g.Store()).Truncate(time.Hour)
		call("charge", "1", 100*time.Millisecond, nil)
		call("charge", "1", 0, nil)
		call("charge", "2", 300*time.Millisecond, idem.Permanent(declined))
		call("charge", "3", 30*time.Second, context.DeadlineExceeded)
		call("charge", "3", 0, nil)
		call("mail", "1", time.Second, errors.New("no such address"))
		require.Panics(t, func() {
			_, _ = idem.Do(t.Context(), g, idem.Key{Scope: "mail", ID: "2"}, nil, func(context.Context, *idem.Attempt) (int, error) { panic("!") })
		})
		call("", "1", 0, nil)
		time.Sleep(time.Hour)
		call("mail", "3", time.Second, nil)
		require.NoError(t, g.Close())

		s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
		require.NoError(t, err)
		hours, err := s.History(t.Context())
		require.NoError(t, errors.Join(err, s.Close()))
		none := map[idem.RejectReason]uint64{}
		charge := idem.CallCounts{
			Events:   map[idem.EventKind]uint64{idem.EventExecuted: 1, idem.EventReplayed: 1, idem.EventFailed: 1, idem.EventInterrupted: 2},
			Rejected: none, Failures: map[string]uint64{"card-declined": 1, "timeout": 1, "unsettled": 1},
			Ran: idem.Durations{100 * time.Millisecond: 1, 315 * time.Millisecond: 1, 31500 * time.Millisecond: 1},
		}
		mail := idem.CallCounts{
			Events: map[idem.EventKind]uint64{idem.EventReleased: 1, idem.EventInterrupted: 1}, Rejected: none,
			Failures: map[string]uint64{"other": 1, "panic": 1}, Ran: idem.Durations{time.Second: 1},
		}
		other := idem.CallCounts{
			Events: map[idem.EventKind]uint64{idem.EventRejected: 1}, Rejected: map[idem.RejectReason]uint64{idem.RejectNoScope: 1},
			Failures: map[string]uint64{}, Ran: idem.Durations{},
		}
		later := idem.CallCounts{
			Events: map[idem.EventKind]uint64{idem.EventExecuted: 1}, Rejected: none, Failures: map[string]uint64{}, Ran: idem.Durations{time.Second: 1},
		}
		all := idem.CallCounts{}
		for _, c := range []idem.CallCounts{charge, mail, other} {
			all.Add(c)
		}
		require.Equal(t, []idem.HourCounts{
			{Hour: begin, CallCounts: all, Scopes: map[string]idem.CallCounts{"charge": charge, "mail": mail, idem.OtherScopes: other}},
			{Hour: begin.Add(time.Hour), CallCounts: later, Scopes: map[string]idem.CallCounts{"mail": later}},
		}, hours)
		first := hours[0]
		require.EqualValues(t, 8, first.Calls())
		require.EqualValues(t, 5, first.Failed())
		require.InDelta(t, 1./4, first.HitRate(), 1e-9)
		require.Equal(t, 31500*time.Millisecond, first.Ran.Percentile(0.99))
	})
}
