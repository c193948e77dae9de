package each

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/schedule"
)

func TestProgressEstimateIgnoresSkippedItems(t *testing.T) {
	s := &eachSummary{Items: 30, Skipped: 20, Completed: 9, Failed: 1}
	require.Equal(t, "[============            ] 30/60, ETA 30s, 1 failed", progressText(s, 60, 10, schedule.NoLimit, 10*time.Second))
	require.Contains(t, progressText(s, 60, 10, 15, 10*time.Second), "ETA 5s")
	require.Equal(t, "30 items, 1 failed", progressText(s, 0, 10, schedule.NoLimit, 10*time.Second))
}

func TestProgressNamesTheRunningItemsThatFit(t *testing.T) {
	running := []item{{text: "a\x1b[2J"}, {text: "日本語"}, {text: "c"}}
	for width, want := range map[int]string{
		80: `3 items; running a\x1b[2J, 日本語, c`,
		35: `3 items; running a\x1b[2J +2`,
		20: `3 items`,
	} {
		require.Equal(t, want, withRunning("3 items", running, width))
	}
	require.Equal(t, "3 items; running abcdef…xyz", withRunning("3 items", []item{{text: "abcdefghijklmnopqrstuvwxyz"}}, 27))
}
