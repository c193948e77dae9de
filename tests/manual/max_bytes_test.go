//go:build linux

package manual_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// limitedLoad fills a store to its MaxBytes, and then replaces every result.
type limitedLoad struct {
	maxBytes             int64
	resultBytes, callers int
}

// room is the formula of Edge devices.
func (l limitedLoad) room(system string) int64 {
	bytes := 48<<20 + 4*l.maxBytes + 4*int64(l.callers*l.resultBytes)
	if system == "btrfs" {
		return bytes + bytes/2
	}
	return bytes
}

// run leaves the store only so much room. It returns the outcomes that were lost, and the most space
// that the store took after filling and after replacing.
func (l limitedLoad) run(t testing.TB, dir string, room int64) (lost, filled, replaced int64) {
	_, free := disk.Capacity(dir)
	ballast, err := os.Create(filepath.Join(dir, "ballast"))
	require.NoError(t, err)
	require.NoError(t, errors.Join(disk.Preallocate(ballast, 0, free-room), ballast.Sync(), ballast.Close()))
	_, free = disk.Capacity(dir)

	g, err := idem.Open(filepath.Join(dir, "idem.db"), idem.WithBolt(idem.BoltConfig{MaxBytes: l.maxBytes}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	result := make([]byte, l.resultBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(result) // it never fails
	var mu sync.Mutex
	var peak int64
	round := func(input int, keys int64) (called int64) {
		var next atomic.Int64
		var callers sync.WaitGroup
		for range l.callers {
			callers.Go(func() {
				for i := next.Add(1); i <= keys; i = next.Add(1) {
					key := idem.Key{Scope: "s", ID: fmt.Sprintf("%016x", uint64(i)*0x9e3779b97f4a7c15)}
					_, err := idem.Do(t.Context(), g, key, input, func(context.Context, *idem.Attempt) ([]byte, error) { return result, nil }, idem.WithRerunOnChange())
					_, left := disk.Capacity(dir)
					mu.Lock()
					peak = max(peak, free-left)
					if errors.Is(err, idem.ErrNotRecorded) || err != nil && !errors.Is(err, idem.ErrFull) {
						lost++
					}
					mu.Unlock()
					if err != nil && input == 0 {
						return
					}
				}
			})
		}
		callers.Wait()
		return next.Load()
	}
	keys := round(0, l.maxBytes)
	filled = peak
	round(1, keys)
	round(2, keys)
	return lost, filled, peak
}

func TestFullVolumeHoldsMaxBytes(t *testing.T) {
	needs.Time(t)
	loads := []limitedLoad{{16 << 20, 2000, 32}, {16 << 20, 1 << 20, 8}}
	if os.Getenv("IDEM_TORTURE") != "" { // the figures of Edge devices
		loads = []limitedLoad{{64 << 20, 100, 128}, {64 << 20, 2000, 32}, {64 << 20, 500_000, 8}, {64 << 20, 4 << 20, 8}}
	}
	for _, system := range []string{"ext4", "xfs", "btrfs"} {
		for _, l := range loads {
			t.Run(fmt.Sprintf("%s/%d", system, l.resultBytes), func(t *testing.T) {
				v := volume.Mount(t, system, filepath.Join(t.TempDir(), "disk"), 1<<30)
				lost, filled, replaced := l.run(t, v.Dir, l.room(system))
				t.Logf("of %d MiB, filling took %d and replacing %d", l.room(system)>>20, filled>>20, replaced>>20)
				require.Zero(t, lost)
			})
		}
	}
}
