package idemhttp_test

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/metrics"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
)

const backlogVariable = "IDEM_OFFLINE_BACKLOG"

// BenchmarkOfflineRelay reports the figures of TestOfflineRelay. It runs that in a child process,
// because only a test can simulate time.
func BenchmarkOfflineRelay(b *testing.B) {
	for _, events := range []string{"5000", "50000"} {
		b.Run("events="+events, func(b *testing.B) {
			for b.Loop() {
				child := exec.CommandContext(b.Context(), os.Args[0], "-test.v", "-test.run=^TestOfflineRelay$")
				child.Env = append(os.Environ(), backlogVariable+"="+events)
				out, err := child.CombinedOutput()
				require.NoError(b, err, "%s", out)
				for _, figure := range regexp.MustCompile(`(\S+)=([\d.]+)`).FindAllStringSubmatch(string(out), -1) {
					value, err := strconv.ParseFloat(figure[2], 64)
					require.NoError(b, err)
					b.ReportMetric(value, figure[1])
				}
			}
		})
	}
}

func backlogOf(t *testing.T, size int) *outbox.Outbox {
	g, err := idem.Open(filepath.Join(t.TempDir(), "device.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	store, err := g.BoltStore()
	require.NoError(t, err)
	backlog, err := outbox.New(store)
	require.NoError(t, err)
	const perCommit = 500
	for first := 0; first < size; first += perCommit {
		var events []outbox.Event
		for id := first; id < min(first+perCommit, size); id++ {
			events = append(events, saleEvent(strconv.Itoa(id)))
		}
		require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error { return backlog.Append(tx, events...) }))
	}
	return backlog
}

// TestOfflineRelay spends ten minutes without DNS. Each event has its own aggregate.
func TestOfflineRelay(t *testing.T) {
	size, err := strconv.Atoi(cmp.Or(os.Getenv(backlogVariable), "500"))
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		publish, err := idemhttp.Publisher(trustedLink(func(*http.Request) (*http.Response, error) {
			requests.Add(1)
			return nil, &net.DNSError{IsNotFound: true}
		}))
		require.NoError(t, err)
		backlog := backlogOf(t, size)
		relay, err := outbox.NewRelay(backlog, publish)
		require.NoError(t, err)
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
		defer stop()

		var before, after syscall.Rusage
		require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
		require.NoError(t, relay.Run(ctx))
		require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
		heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(heap)
		cpu := time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
		t.Logf("CPU-s=%.2f live-MiB=%.1f peak-MiB=%d written-KiB=%d requests=%d", cpu.Seconds(),
			float64(heap[0].Value.Uint64())/(1<<20), after.Maxrss>>10, (after.Oublock-before.Oublock)/2, requests.Load())

		stats, err := backlog.Stats(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, size, stats.Depth)
		require.Zero(t, stats.Failed)
		require.Contains(t, stats.LastError, "lookup")
		require.Less(t, requests.Load(), int32(100))
	})
}
