package shown_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// TestWhoDealsWithAnInterruption is the table of what needs a person, and of what the next call does.
func TestWhoDealsWithAnInterruption(t *testing.T) {
	t.Parallel()
	steps := []idem.StepResult{{Name: "reserve"}}
	tests := map[string]struct {
		rec      idem.Record
		state    string
		nextCall string
	}{
		"fails closed":             {idem.Record{OnInterrupted: idem.RecoveryFailClosed}, "interrupted", "is rejected"},
		"fails closed, steps":      {idem.Record{OnInterrupted: idem.RecoveryFailClosed, Steps: steps}, "interrupted", "is rejected"},
		"of an earlier build":      {idem.Record{}, "interrupted", "is rejected"},
		"runs again":               {idem.Record{OnInterrupted: idem.RecoveryRerun}, "retryable", "runs the work again"},
		"runs again, steps":        {idem.Record{OnInterrupted: idem.RecoveryRerun, Steps: steps}, "retryable", "continues after the last finished step"},
		"reconciles":               {idem.Record{OnInterrupted: idem.RecoveryReconcile, Steps: steps}, "retryable", "reconciles the outcome"},
		"nothing was left open":    {idem.Record{OnInterrupted: idem.RecoveryFailClosed, Steps: steps, Resume: true}, "retryable", "continues after the last finished step"},
		"lock":                     {idem.Record{Kind: "lock", OnInterrupted: idem.RecoveryReconcile}, "retryable", "takes it"},
		"lock of an earlier build": {idem.Record{Kind: "lock"}, "retryable", "takes it"},
	}
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rec, now := tt.rec, store.Now()
			rec.Key, rec.State, rec.ExpiresAt = idem.Key{Scope: "order", ID: "7"}, idem.Interrupted, now.Add(time.Hour)
			found := shown.NewJudge(store).Look(t.Context(), rec, nil)
			require.Equal(t, tt.state, found.State)
			require.Equal(t, tt.nextCall, found.NextCall())
			require.Equal(t, rec.Kind != "lock", found.LeftOpen())

			if rec.Resume {
				return // which only an attempt that has ended can say
			}
			rec.State, rec.LeaseUntil = idem.Processing, now.Add(-time.Second)
			require.Equal(t, tt.state, shown.NewJudge(store).Look(t.Context(), rec, nil).State)
			rec.LeaseUntil = now.Add(time.Minute)
			running := shown.NewJudge(store).Look(t.Context(), rec, nil)
			require.Equal(t, "processing", running.State)
			require.Empty(t, running.NextCall())
			require.False(t, running.LeftOpen())
		})
	}
}
