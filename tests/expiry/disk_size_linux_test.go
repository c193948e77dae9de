package expiry_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const (
	mib = 1 << 20
	// diskLoadVariable names the load that TestDiskLoad runs for the benchmark.
	diskLoadVariable = "IDEM_DISK_LOAD"
	// diskRounds is how often a load writes as many records as it keeps.
	diskRounds = 6
	// overhead is what "Disk size" in docs/edge.md adds to the size of a result.
	overhead = 250
)

// A diskLoad is a service that keeps a constant number of records.
type diskLoad struct {
	shape       string
	resultBytes int
	liveBytes   int
	config      idem.BoltConfig
}

func (l diskLoad) name() string {
	return fmt.Sprintf("%s/%dB-%dMiB", l.shape, l.resultBytes, l.liveBytes/mib)
}

func (l diskLoad) keys() int { return l.liveBytes / (l.resultBytes + overhead) }

var diskShapes = []string{"expiring", "sliding", "rerun", "forgotten"}

func diskLoads() (loads []diskLoad) {
	for _, shape := range diskShapes {
		for _, size := range [][2]int{{100, 8 * mib}, {2000, 8 * mib}, {2000, 32 * mib}, {30_000, 32 * mib}, {1_000_000, 64 * mib}} {
			loads = append(loads, diskLoad{shape: shape, resultBytes: size[0], liveBytes: size[1]})
		}
	}
	return loads
}

// call makes the call of one round for the i-th record.
func (l diskLoad) call(ctx context.Context, g *idem.Guard, round, i int) error {
	id, input, opts := i, 0, []idem.CallOption{idem.WithRetention(30 * day)}
	switch l.shape {
	case "expiring":
		id, opts = round*l.keys()+i, []idem.CallOption{idem.WithRetention(day)}
	case "sliding":
		opts = append(opts, idem.WithSlidingRetention())
	case "rerun":
		input, opts = round, append(opts, idem.WithRerunOnChange())
	case "forgotten":
		id = round*l.keys() + i
		if err := g.Forget(ctx, key(id-l.keys())); err != nil {
			return err
		}
	}
	_, err := idem.Do(ctx, g, key(id), input, func(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, l.resultBytes), nil }, opts...)
	return err
}

// peak runs the load, and returns the most disk space that the file and its journal have taken.
func (l diskLoad) peak(t *testing.T) (bytes int64) {
	const parts, callers = 24, 16
	length := day
	if l.shape == "sliding" {
		length = 7 * day // a call renews a record only after part of its retention
	}
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		g, err := idem.Open(path, idem.WithBolt(l.config), idem.WithJanitor(idem.JanitorConfig{Interval: length / 144}))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		time.Sleep(time.Second) // so that calls do not race with the janitor's rounds
		order := rand.New(rand.NewPCG(1, 2)).Perm(l.keys())
		for round := range diskRounds {
			for part := range parts {
				some := order[part*len(order)/parts : (part+1)*len(order)/parts]
				var all sync.WaitGroup
				for first := range callers {
					all.Go(func() {
						for i := first; i < len(some); i += callers {
							assert.NoError(t, l.call(t.Context(), g, round, some[i]))
						}
					})
				}
				all.Wait()
				time.Sleep(length / parts)
				bytes = max(bytes, allocated(path)+allocated(path+".journal"))
			}
		}
	})
	return bytes
}

// allocated includes the reserve, which lies beyond the end of a file. A missing file has none.
func allocated(path string) int64 {
	var stat syscall.Stat_t
	if syscall.Stat(path, &stat) != nil {
		return 0
	}
	return stat.Blocks * 512
}

// diskSize reports the peak of each load. Like steadyWear, it runs them in child processes.
func diskSize(b *testing.B) {
	loads := diskLoads()
	if testing.Short() {
		loads = loads[1:2]
	}
	for _, load := range loads {
		b.Run(load.name(), func(b *testing.B) {
			for b.Loop() {
				cmd := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^TestDiskLoad$")
				cmd.Env = append(os.Environ(), diskLoadVariable+"="+load.name())
				out, err := cmd.CombinedOutput()
				require.NoError(b, err, "%s", out)
				var peak float64
				_, err = fmt.Sscan(string(out), &peak)
				require.NoError(b, err, "%s", out)
				b.ReportMetric(peak/mib, "peak-MiB")
			}
		})
	}
}

// TestDiskLoad checks the allowance of docs/edge.md, and that MaxBytes at 4.5 times the live data
// rejects nothing. For diskSize, it runs one load and prints its peak.
func TestDiskLoad(t *testing.T) {
	requireAllowance := func(t *testing.T, l diskLoad, fixed int) int64 {
		peak := l.peak(t)
		require.LessOrEqual(t, peak, int64(fixed+4*l.liveBytes))
		return peak
	}
	for _, load := range diskLoads() {
		if load.name() == os.Getenv(diskLoadVariable) {
			fmt.Println(requireAllowance(t, load, 48*mib))
			return
		}
	}
	for _, shape := range diskShapes {
		for resultBytes, live := range map[int]int{2000: 4 * mib, 100_000: 16 * mib} { // the larger results bypass the journal
			config := idem.BoltConfig{SegmentBytes: mib, MaxBytes: int64(live) * 9 / 2}
			load := diskLoad{shape: shape, resultBytes: resultBytes, liveBytes: live, config: config}
			t.Run(load.name(), func(t *testing.T) {
				if shape != "forgotten" {
					needs.Time(t)
				}
				requireAllowance(t, load, 20*mib) // the smaller journal lowers the fixed part
			})
		}
	}
}
