package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// TestOutageAfterAGoodMorning is a story that needs constructed history.
func TestOutageAfterAGoodMorning(t *testing.T) {
	t.Parallel()
	type hoursAgo map[int]map[idem.EventKind]uint64
	for name, c := range map[string]struct {
		calls hoursAgo
		seen  string
	}{
		"two bad hours": {
			hoursAgo{2: {idem.EventExecuted: 900, idem.EventFailed: 7}, 1: {idem.EventReleased: 1000}, 0: {idem.EventFailed: 1000}},
			`shop \(its latest 2,000 attempts failed\)`,
		},
		"ten failures":  {hoursAgo{3: {idem.EventReplayed: 1}, 2: {idem.EventFailed: 10}}, `shop \(its latest 10 attempts failed\)`},
		"nine failures": {hoursAgo{4: {idem.EventFailed: 50}, 3: {idem.EventReplayed: 1}, 2: {idem.EventFailed: 9}}, "^$"},
		"recovered":     {hoursAgo{1: {idem.EventFailed: 50}, 0: {idem.EventExecuted: 1, idem.EventFailed: 50}}, "^$"},
		"a day ago":     {hoursAgo{24: {idem.EventFailed: 50}}, "^$"},
	} {
		all := found(t, func(s *statistics) {
			for ago, events := range c.calls {
				hour := s.now().Truncate(time.Hour).Add(-time.Duration(ago) * time.Hour)
				s.history = append(s.history, idem.HourCounts{Hour: hour, Scopes: map[string]idem.CallCounts{"shop": {Events: events}}})
			}
			s.Summary = summary.New(s.now(), reportTop, s.history)
			s.Reached("")
		})
		require.Regexp(t, c.seen, all["failed-calls"].Seen, name)
	}
}

func TestOnlyAReplayedResultEndsAnOutage(t *testing.T) {
	t.Parallel()
	for resultReplayedAgo, seen := range map[time.Duration]string{0: "^$", 2 * time.Hour: `its latest 10 attempts failed`} {
		all := found(t, func(s *statistics) {
			for ago, events := range []map[idem.EventKind]uint64{{idem.EventReplayed: 2}, {idem.EventFailed: 10}} {
				hour := s.now().Truncate(time.Hour).Add(-time.Duration(ago) * time.Hour)
				s.history = append(s.history, idem.HourCounts{Hour: hour, Scopes: map[string]idem.CallCounts{"shop": {Events: events}}})
			}
			s.Summary = summary.New(s.now(), reportTop, s.history)
			s.Add(&idem.Record{Key: idem.Key{Scope: "shop", ID: "1"}, State: idem.Failed, Replays: 1, LastReplayAt: s.now()}, "failed", nil)
			s.Add(&idem.Record{
				Key: idem.Key{Scope: "shop", ID: "2"}, State: idem.Completed, Replays: 1, LastReplayAt: s.now().Add(-resultReplayedAgo),
			}, "completed", nil)
			s.Reached("")
		})
		require.Regexp(t, seen, all["failed-calls"].Seen, resultReplayedAgo)
	}
}

func TestDamageOnAServerNeedsNoFile(t *testing.T) {
	t.Parallel()
	for fileID, command := range map[string]string{"": "ls --state damaged$", "1": "check$"} {
		all := found(t, func(s *statistics) { s.Damaged, s.info.ID = 1, fileID })
		require.Regexp(t, command, all["damaged"].Commands[0])
	}
}

func TestFewExpiredRecordsAreQuiet(t *testing.T) {
	t.Parallel()
	for count, want := range map[int64]severity{999: 0, 1000: severityNote} {
		all := found(t, func(s *statistics) { s.Records, s.States["expired"] = count, &summary.State{Count: count} })
		require.Equal(t, want, all["expired-records"].Severity, count)
	}
}
