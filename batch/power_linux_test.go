package batch

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// runNumbered runs the items "0" to n-1.
func runNumbered(t *testing.T, g *idem.Guard, n int, fn func(string) (string, error), opts ...Option) (Summary, error) {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = strconv.Itoa(i)
	}
	return Run(t.Context(), g, "s", slices.Values(ids), func(id string) string { return id },
		func(_ context.Context, id string) (string, error) { return fn(id) }, opts...)
}

func TestCompletedItemsKeepTheirFiles(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	for _, workers := range []int{1, 8} {
		t.Run(strconv.Itoa(workers), func(t *testing.T) {
			d := enterOutputDisk(t)
			g, err := idem.OpenShared("idem.db")
			require.NoError(t, err)
			_, err = runNumbered(t, g, 20, func(id string) (string, error) {
				return "", os.WriteFile(id, []byte(id), 0o600)
			}, Workers(workers))
			require.NoError(t, err)
			d.CutPower(t)
			_ = g.Close() // its disk is gone
			d.restart()
			for i := range 20 {
				require.Equal(t, strconv.Itoa(i), d.read(strconv.Itoa(i)))
			}
		})
	}
}

func TestFailedFlushInterruptsTheItemAndStopsTheBatch(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	d := enterOutputDisk(t)
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	summary, err := runNumbered(t, g, 3, func(id string) (string, error) {
		err := os.WriteFile(id, []byte(id), 0o600)
		if id == "1" {
			d.CutPower(t)
		}
		return "", err
	})
	require.ErrorIs(t, err, syscall.EIO)
	require.Equal(t, Counts{Items: 2, Completed: 1, Interrupted: 1}, summary.Counts)
}

// The working directory's disk has no power, so any flush fails the batch.
func TestStoresCauseNoFlush(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	config := idem.BoltConfig{SegmentBytes: 64 << 10} // for many rotations and merges
	for name, open := range map[string]func(path string) (idem.Store, error){
		"service": func(path string) (idem.Store, error) { return idem.OpenBoltStore(t.Context(), path, config) },
		"shared":  func(path string) (idem.Store, error) { return idem.OpenTransient(t.Context(), path, config) },
	} {
		for workers, items := range map[int]int{1: 100, 32: 1000} {
			t.Run(name+"/"+strconv.Itoa(workers), func(t *testing.T) {
				store, err := open(filepath.Join(t.TempDir(), "idem.db"))
				require.NoError(t, err)
				g, err := idem.Start(store)
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				enterOutputDisk(t).CutPower(t)
				result := func(string) (string, error) { return strings.Repeat("x", 1000), nil }
				_, err = runNumbered(t, g, items, result, Workers(workers))
				require.NoError(t, err)
			})
		}
	}
}
