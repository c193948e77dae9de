package guard_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// One listing overlaps the step, so that the race detector checks their synchronization.
func TestRunningOmitsSteps(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		during := make(chan []idem.Record, 1)
		go func() { during <- g.Running() }()
		n, err := step(ctx, a, "reserve")
		for _, running := range [][]idem.Record{<-during, g.Running()} {
			require.Len(t, running, 1)
			require.Empty(t, running[0].Steps)
		}
		return n, err
	})
	require.NoError(t, err)
}
