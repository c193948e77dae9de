package aged_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
	"github.com/idembolt/idem/internal/result"
)

func TestTimesAreSpreadAndOutputsReplay(t *testing.T) {
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "aged.db")
	contents := aged.New("s", 365)
	contents.OutputEvery = 100
	require.NoError(t, contents.Write(ctx, path))
	require.NoError(t, aged.Merge(ctx, path))
	store, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()
	outputs := 0
	for n := range contents.Records {
		rec, err := store.Get(ctx, contents.Record(n).Key)
		require.NoError(t, err)
		require.WithinDuration(t, contents.Now.UTC().AddDate(0, 0, n-365), rec.CreatedAt, time.Microsecond)
		require.WithinDuration(t, contents.Now.UTC().AddDate(0, 0, n+30), rec.ExpiresAt, time.Microsecond)
		if res, ok := result.OfCommand(&rec); ok {
			var output []byte
			require.NoError(t, res.ReadOutput(ctx, store, rec.Key, func(c result.Piece) { output = append(output, c.Data...) }))
			require.Equal(t, contents.Output(n), output)
			outputs++
		}
	}
	require.Equal(t, 4, outputs)
}
