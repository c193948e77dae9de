package store_test

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

// A small limit stands in for the 1 GiB of a 32-bit process.
func TestStoreAtItsSizeLimit(t *testing.T) {
	t.Parallel()
	const limit, resultBytes = 64 << 20, 200_000
	for name, open := range map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, runs := filepath.Join(hook.MemoryDir(t), "idem.db"), 0
			var g *idem.Guard
			start := func() {
				var err error
				g, err = open(path, idem.WithBolt(hook.With(idem.BoltConfig{SegmentBytes: 512 << 10}, engine.Hooks{Limit: limit})))
				require.NoError(t, err)
			}
			key := func(i int) idem.Key { return idem.Key{Scope: "photo", ID: strconv.Itoa(i)} }
			do := func(i int) error {
				_, err := idem.Do(t.Context(), g, key(i), nil, func(context.Context, *idem.Attempt) ([]byte, error) {
					runs++
					return make([]byte, resultBytes), nil
				})
				return err
			}

			start()
			defer func() { require.NoError(t, g.Close()) }()
			for range 3 {
				err := do(runs)
				for err == nil {
					require.Less(t, runs, 2*limit/resultBytes)
					err = do(runs)
				}
				require.ErrorIs(t, err, idem.ErrFull)
				require.NotErrorIs(t, err, idem.ErrNotRecorded, "new keys are rejected first")
				require.ErrorContains(t, err, "32-bit process")
				require.NotContains(t, err.Error(), "disk")
				require.NoError(t, g.Close())
				start()
			}
			stat, err := os.Stat(path)
			require.NoError(t, err)
			require.LessOrEqual(t, stat.Size(), int64(limit))
			info, err := g.Store().(interface {
				Info(context.Context) (idem.BoltInfo, error)
			}).Info(t.Context())
			require.NoError(t, err)
			require.Contains(t, slices.Collect(maps.Values(info.Codes)), "size-limit")

			stored := runs
			for i := range stored {
				require.NoError(t, do(i))
			}
			require.Equal(t, stored, runs, "every key replays")
			for i := range stored / 2 {
				require.NoError(t, g.Forget(t.Context(), key(i)))
			}
			require.NoError(t, do(-1))
		})
	}
}
