package engine

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/format"
)

// TestLargeBatchesFillPages covers both orders, because splitting pages for one of them wastes space in the other.
func TestLargeBatchesFillPages(t *testing.T) {
	t.Parallel()
	scattered := rand.New(rand.NewPCG(1, 2)).Perm(4096)
	for name, tt := range map[string]struct {
		ids  []int
		fill float64
	}{
		"in order":  {slices.Sorted(slices.Values(scattered)), 0.8},
		"scattered": {scattered, 0.6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{Visitor: true, SegmentBytes: 1 << 16, Hooks: Hooks{Tap: withoutSyncs}})
			require.NoError(t, err)
			defer func() { require.NoError(t, db.Close()) }()
			for ids := range slices.Chunk(tt.ids, 128) {
				require.NoError(t, db.writeDirect(t.Context(), 0, func(b *batch.Batch) error {
					for _, id := range slices.Backward(ids) { // concurrent callers arrive in any order
						op := Op{Key: fmt.Appendf(nil, "%05d", id), Value: testValue(100, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
						if _, _, err := op.plan(b); err != nil {
							return err
						}
					}
					return nil
				}))
			}
			require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
				stats := tx.Bucket(format.BucketTree).Stats()
				require.Equal(t, len(tt.ids), stats.KeyN)
				require.Greater(t, float64(stats.LeafInuse)/float64(stats.LeafAlloc), tt.fill)
				return nil
			}))
		})
	}
}
