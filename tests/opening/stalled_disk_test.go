package opening_test

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/tests/internal/hook"
)

// stalledDisk is a guard on a file whose next commit can be delayed.
type stalledDisk struct {
	*idem.Guard
	delay   atomic.Int64
	writing sync.WaitGroup
}

// stall makes a write of another key take so long. Later writes wait for their turn.
func (d *stalledDisk) stall(t *testing.T, length time.Duration) {
	d.delay.Store(int64(length))
	d.writing.Go(func() {
		_, err := d.Store().Create(t.Context(), idem.Record{Key: key("ahead"), State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour)})
		assert.NoError(t, err)
	})
	synctest.Wait()
	require.Zero(t, d.delay.Load(), "the commit has begun")
}

// onStalledDisks runs a test in each file store. It has no background work, whose wait for a mutex would stop the fake clock.
func onStalledDisks(t *testing.T, test func(*testing.T, *stalledDisk)) {
	t.Parallel()
	for _, w := range ways {
		if !slices.Contains(w.traits, file) || slices.Contains(w.traits, started) {
			continue
		}
		t.Run(w.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := new(stalledDisk)
				config := hook.With(idem.Internal.Visitor(idem.BoltConfig{LockTimeout: time.Hour}), engine.Hooks{LogAfter: 1000, Commit: func(commit func() error) error {
					time.Sleep(time.Duration(d.delay.Swap(0)))
					return commit()
				}})
				g, closeAll, err := w.open(filepath.Join(t.TempDir(), "idem.db"), config, idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: time.Hour}))
				require.NoError(t, err)
				defer func() { require.NoError(t, closeAll()) }()
				defer d.writing.Wait()
				d.Guard = g
				test(t, d)
			})
		})
	}
}

// finishDuring runs work that ends when the disk has stalled.
func (d *stalledDisk) finishDuring(t *testing.T, stall time.Duration) (idem.Result[int], error) {
	return idem.Do(t.Context(), d.Guard, key("1"), nil, func(context.Context, *idem.Attempt) (int, error) {
		d.stall(t, stall)
		return 7, nil
	})
}

func TestOutcomeWaitsForAStalledDisk(t *testing.T) {
	onStalledDisks(t, func(t *testing.T, d *stalledDisk) {
		for _, replayed := range []bool{false, true} {
			res, err := d.finishDuring(t, 40*time.Second)
			require.NoError(t, err)
			require.Equal(t, 7, res.Value)
			require.Equal(t, replayed, res.Replayed)
		}
	})
}

func TestShutdownEndsTheLongerWait(t *testing.T) {
	for deadline, ends := range map[time.Duration]time.Duration{time.Second: 30 * time.Second, 45 * time.Second: 45 * time.Second} {
		t.Run(deadline.String(), func(t *testing.T) {
			onStalledDisks(t, func(t *testing.T, d *stalledDisk) {
				ended, cancel := context.WithCancel(t.Context())
				cancel()
				time.AfterFunc(deadline, func() { assert.ErrorIs(t, d.Shutdown(ended), context.Canceled) })
				began := time.Now()
				_, err := d.finishDuring(t, time.Minute)
				require.ErrorIs(t, err, idem.ErrNotRecorded)
				require.Equal(t, ends, time.Since(began).Round(time.Second))
			})
		})
	}
}

func TestLargeValueWaitsForAStalledDisk(t *testing.T) {
	onStalledDisks(t, func(t *testing.T, d *stalledDisk) {
		value := result.Chunks{Kind: "chunk", Key: key("1"), Version: 1}
		w := result.NewChunkWriter(d.Store(), value, result.ChunkSize, time.Second)
		d.stall(t, time.Minute)
		w.Add(make([]byte, result.ChunkSize))
		require.NoError(t, w.Err())
		n, err := value.Count(t.Context(), d.Store())
		require.NoError(t, err)
		require.Equal(t, 1, n, "the wait does not use up the retention")
	})
}
