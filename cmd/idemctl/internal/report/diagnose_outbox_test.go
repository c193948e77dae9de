package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
)

// TestDiagnoseOutboxes: an outbox that a service has named itself is looked at like the others.
func TestDiagnoseOutboxes(t *testing.T) {
	t.Parallel()
	outboxes := func(o admin.OutboxStats, age time.Duration) map[string]finding {
		return found(t, func(s *statistics) {
			lag, oldest := age.Milliseconds(), s.now().Add(-age)
			o.LagMS, o.OldestCreatedAt = &lag, &oldest
			s.outboxes = []admin.OutboxStats{{Bucket: "outbox", Published: 9}, o}
		})
	}
	names := outboxes(admin.OutboxStats{Bucket: "it's", Parked: 2, Waiting: 3}, time.Hour)
	require.Equal(t, severityProblem, names["parked-events"].Severity)
	require.Equal(t, `2 events are parked in 'it'\''s': publishing failed`, names["parked-events"].Seen)
	require.Contains(t, names["parked-events"].Commands, `idemctl outbox ls --parked --bucket 'it'\''s'`)
	require.Contains(t, names["parked-events"].Commands, `idemctl outbox retry --all --bucket 'it'\''s'`)
	require.Equal(t, severityWarning, names["outbox-lag"].Severity)
	require.Equal(t, `3 events are not published in 'it'\''s'; the oldest was created 1h ago`, names["outbox-lag"].Seen)

	require.Empty(t, outboxes(admin.OutboxStats{Bucket: "outbox", Waiting: 1}, time.Minute))

	failing := admin.OutboxStats{Bucket: "outbox", Waiting: 1, Error: new("the answer was 401\x1b")}
	require.Empty(t, outboxes(failing, time.Minute), "a short outage is no alarm")
	names = found(t, func(s *statistics) {
		failing.LagMS, failing.OldestCreatedAt = new((3 * time.Hour).Milliseconds()), new(s.now().Add(-3*time.Hour))
		failing.FailingSince = new(s.now().Add(-2 * time.Hour))
		s.outboxes = []admin.OutboxStats{failing}
	})
	require.Equal(t, `1 event is not published; the oldest was created 3h ago; publishing fails, which began 2h ago: the answer was 401\x1b`, names["outbox-lag"].Seen)
}

func TestFullDiskNamesALargeBacklog(t *testing.T) {
	t.Parallel()
	for command, b := range map[string]backlog{
		"idemctl ls --sort size --limit 10":       {admin.OutboxStats{Bucket: "outbox", Waiting: 3}, 1 << 10},
		"idemctl outbox ls":                       {admin.OutboxStats{Bucket: "outbox", Waiting: 900}, 1 << 19},
		"idemctl outbox ls --parked --bucket out": {admin.OutboxStats{Bucket: "out", Parked: 900}, 1 << 19},
	} {
		names := found(t, func(s *statistics) {
			s.volume, s.info.UsedBytes, s.backlog = volume{total: 2 << 20}, 1<<20, b
		})
		require.Equal(t, command, names["limit"].Commands[0])
	}
}
