package engine

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/waitline"
)

func TestSizeOfASharedLog(t *testing.T) {
	t.Parallel()
	const valueBytes = 10 << 10
	for _, tt := range []struct {
		name    string
		waiters int
		batches []int // the number of items in each
		want    int64
	}{
		{"alone", 0, []int{1}, sharedSegmentBytes},
		{"in a crowd", 2, []int{1, 1}, earlySegmentBytes},
		{"filled", 2, []int{5, 5, 5}, sharedSegmentBytes},
		{"a first batch larger than the log", 2, []int{20}, sharedSegmentBytes},
		{"a later batch larger than the log", 2, []int{1, 20}, sharedSegmentBytes},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "idem.db")
			config := Config{SegmentBytes: 8 << 20, Hooks: Hooks{LogAfter: -1}}
			var sharer Sharer
			db, err := sharer.Open(t.Context(), path, config)
			require.NoError(t, err)
			var line []*waitline.Place
			for range tt.waiters {
				place, err := waitline.Join(path, false)
				require.NoError(t, err)
				line = append(line, place)
			}
			var written []Op
			for _, items := range tt.batches {
				first := len(written)
				for i := range items {
					key := []byte(strconv.Itoa(first + i))
					written = append(written, Op{Key: key, Value: testValue(valueBytes, 7), Expires: time.Now().Add(time.Hour)})
				}
				together := write{size: items * (valueBytes + writeOverhead), planner: planFunc(func(b *batch.Batch) error {
					for _, op := range written[first:] {
						_, _, err := op.plan(b)
						require.NoError(t, err)
					}
					return nil
				})}
				require.NoError(t, db.pipeline.enqueue(t.Context(), &together))
				require.NoError(t, sharer.Pending(nil)())
			}
			log, err := os.Stat(path + wal.Suffix)
			require.NoError(t, err)
			require.Equal(t, 4096+2*tt.want, log.Size())

			sharer.Drop() // as a killed process does
			for _, place := range line {
				place.Leave()
			}
			db, err = Open(t.Context(), path, config)
			require.NoError(t, err)
			for _, op := range written {
				_, current, _ := db.Apply(t.Context(), op)
				require.Equal(t, op.Value, current)
			}
			require.NoError(t, db.Close())
		})
	}
}
