package expiry_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// padding is what rounding the journal's writes to 4 KiB blocks adds. The file itself is written in whole pages.
var padding atomic.Int64

func padJournal(_ *bolt.DB, c *wal.Config) {
	c.WriteAt = func(f *os.File, p []byte, off int64) (int, error) {
		padding.Add(off&4095 + -(off+int64(len(p)))&4095)
		return f.WriteAt(p, off)
	}
}

// written returns the bytes that this process has written, in whole blocks. The kernel's write_bytes would not do: it counts a
// whole page cache folio, up to megabytes, for every small write.
func written(b testing.TB) (n float64) {
	text, err := os.ReadFile("/proc/self/io")
	require.NoError(b, err)
	_, rest, _ := strings.Cut(string(text), "wchar:")
	_, err = fmt.Sscan(rest, &n)
	require.NoError(b, err)
	return n + float64(padding.Load())
}

// job opens the file, makes keys from concurrent callers, and closes it.
func job(b *testing.B, path string, first, keys, callers int) {
	g, err := idem.Open(path, idem.WithBolt(hook.With(idem.BoltConfig{}, engine.Hooks{Tap: padJournal})))
	require.NoError(b, err)
	var all sync.WaitGroup
	for c := range callers {
		all.Go(func() {
			for i := c; i < keys; i += callers {
				assert.NoError(b, pay(g, first+i))
			}
		})
	}
	all.Wait()
	require.NoError(b, g.Close())
}

// BenchmarkWear measures the bytes written to a store that holds 1,000 records with 100-byte results, and to one in the steady state.
// Run it with -benchtime 1x.
func BenchmarkWear(b *testing.B) {
	measure := func(name, unit string, work func(b *testing.B, path string) (bytes float64)) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				path := filepath.Join(b.TempDir(), "idem.db")
				job(b, path, -1000, 1000, 32)
				b.ReportMetric(work(b, path), unit)
			}
		})
	}
	perKey := func(name string, processes, keys int, process func(b *testing.B, path string, first, keys int)) {
		measure(name, "B/key", func(b *testing.B, path string) float64 {
			before := written(b)
			for p := range processes {
				process(b, path, p*keys, keys)
			}
			return (written(b) - before) / float64(processes*keys)
		})
	}
	serial := func(b *testing.B, path string, first, keys int) { job(b, path, first, keys, 1) }
	perKey("service", 1, 20_000, serial)
	perKey("service-32-callers", 1, 100_000, func(b *testing.B, path string, first, keys int) { job(b, path, first, keys, 32) })
	perKey("open-1-key", 100, 1, serial)
	perKey("open-100-keys", 5, 100, serial)
	shared := func(b *testing.B, path string, first, keys int) {
		g, err := idem.OpenShared(path, idem.WithBolt(hook.With(idem.BoltConfig{}, engine.Hooks{Tap: padJournal})))
		require.NoError(b, err)
		for i := range keys {
			require.NoError(b, pay(g, first+i))
		}
		require.NoError(b, g.Close())
	}
	perKey("shared-1-key", 100, 1, shared)
	perKey("shared-5-keys", 20, 5, shared)
	perKey("shared-100-keys", 5, 100, shared)
	perKey("shared-5000-keys", 1, 5000, shared)
	measure("idle", "B/hour", idleHour)
	b.Run("steady", steadyWear)
	b.Run("size", diskSize)
}

// idleHour runs the 60 janitor rounds of an hour without the minutes between them.
func idleHour(b *testing.B, path string) float64 {
	done, rounds := make(chan struct{}), 0
	before := written(b)
	g, err := idem.Open(path, idem.WithJanitor(idem.JanitorConfig{Interval: time.Millisecond, OnRound: func(int, error) {
		if rounds++; rounds == 60 {
			close(done)
		}
	}}))
	require.NoError(b, err)
	defer func() { require.NoError(b, g.Close()) }()
	<-done
	return math.Floor((written(b)-before)/4096) * 4096 // less than a block is the Go runtime waking its poller
}
