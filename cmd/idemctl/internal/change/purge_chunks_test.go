package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/result"
)

// TestPurgeStoppedBeforeItsChunks stops a purge at each point in turn, and follows its advice.
func TestPurgeStoppedBeforeItsChunks(t *testing.T) {
	t.Parallel()
	advised := 0
	for asks, code := int64(0), app.ExitInterrupt; code != 0; asks++ {
		a, errOut := newTestApp(t, 1)
		require.NoError(t, a.Use(t.Context(), app.Write, func(s app.Store) error {
			w := result.NewChunkWriter(s, result.Chunks{Kind: kind.RunChunk, Key: idem.Key{Scope: "charge", ID: "0000"}, Version: 1}, 1<<20, time.Hour)
			w.Add([]byte("output"))
			w.Finish()
			return w.Err()
		}))
		ctx := newFuse(t.Context(), asks)
		code = a.Report(ctx, newTestPurge(a).run(ctx, nil))
		if countRecords(t, a) != 1 { // only the chunk would be left
			continue
		}
		advised++
		require.Equal(t, app.ExitInterrupt, code)
		require.Regexp(t, `deleted 1 record, but large results may remain .*\nTry: idemctl .*compact\n$`, errOut.String())

		require.NoError(t, newTestPurge(a).run(t.Context(), nil))
		require.EqualValues(t, 1, countRecords(t, a), "a purge that matches nothing must not read every chunk")
		require.NoError(t, resolve.Sweep(t.Context(), a.Turns, nil), "the first step of compact")
		require.Zero(t, countRecords(t, a))
	}
	require.Positive(t, advised)
}
