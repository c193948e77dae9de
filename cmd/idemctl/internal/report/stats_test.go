package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func TestStatsNameTheLimitOfReplayCounts(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 17, 13, 30, 0, 0, time.UTC)
	for _, c := range []struct {
		counted int
		calls   uint64
		named   bool
	}{{4096, 10_000, true}, {5000, 5000, false}, {10, 10_000, false}} {
		hour := idem.HourCounts{Hour: now.Truncate(time.Hour)}
		hour.Add(idem.CallCounts{Events: map[idem.EventKind]uint64{idem.EventReplayed: c.calls}})
		s := &statistics{info: idem.BoltInfo{Now: now}, history: []idem.HourCounts{hour}}
		s.Summary = summary.New(now, 1, s.history)
		for n := range c.counted {
			s.Add(&idem.Record{Key: idem.Key{Scope: "job", ID: fmt.Sprint(n)}, State: idem.Completed, Replays: 1}, "completed", nil)
		}
		notes := fmt.Sprint(view{statistics: s}.created().notes)
		require.Equal(t, c.named, strings.Contains(notes, "at most 4,096 keys"), notes)
	}
}
