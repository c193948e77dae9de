package summary_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// TestCountOfInterrupted separates what needs an operator from what does not.
func TestCountOfInterrupted(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var counted summary.Attempts
	add := func(state shown.State, started, expires time.Duration) {
		counted.Add(&idem.Record{StartedAt: now.Add(started), ExpiresAt: now.Add(expires)}, state)
	}
	add("completed", -9*time.Hour, time.Minute)
	add("interrupted", -time.Hour, 3*time.Hour)
	add("interrupted", -2*time.Hour, 5*time.Hour)
	add("retryable", -9*time.Hour, time.Minute)
	require.Equal(t, summary.Attempts{Count: 2, Oldest: now.Add(-2 * time.Hour), SettleBy: now.Add(3 * time.Hour), Retryable: 1}, counted)
}
