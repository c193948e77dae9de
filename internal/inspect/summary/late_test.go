package summary

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLateReplay(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		age, left time.Duration
		late      int
	}{
		"early":                     {age: day, left: 9 * day},
		"shortly before its expiry": {age: 9 * day, left: day, late: 1},
		"renewed for ten years":     {age: 3650 * day, left: 425 * day},
	} {
		t.Run(name, func(t *testing.T) {
			r := command(t, "run/fix", "completed")
			r.UpdatedAt, r.ExpiresAt = now.Add(-c.age), now.Add(c.left)
			r.Replays, r.LastReplayAt = 1, now
			s := New(now, 1, nil)
			s.Add(r, "completed", nil)
			require.EqualValues(t, c.late, s.LateReplays.Count)
		})
	}
}
