package expiry_test

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

const (
	// wearDays is the length of a measurement. With the default retention, the first day fills the store.
	wearDays = 4
	// wearLoadVariable names the load that TestWearLoad runs for the benchmark.
	wearLoadVariable = "IDEM_WEAR_LOAD"
)

// A wearLoad is a program with a retention of one day that completes a number of new keys at every interval.
type wearLoad struct {
	name     string
	open     func(string, ...idem.Option) (*idem.Guard, error)
	keys     int
	interval time.Duration
}

var (
	quickWearLoad = wearLoad{name: "service-1-per-hour", open: idem.Open, keys: 1, interval: time.Hour}
	wearLoads     = []wearLoad{
		{name: "service-2-per-minute", open: idem.Open, keys: 2, interval: time.Minute},
		{name: "service-20-per-minute", open: idem.Open, keys: 20, interval: time.Minute},
		{name: "shared-2-per-minute", open: idem.OpenShared, keys: 2, interval: time.Minute},
		{name: "shared-20-per-minute", open: idem.OpenShared, keys: 20, interval: time.Minute},
	}
)

func (l wearLoad) stepsPerDay() int { return int(day / l.interval) }

// bytesPerKey returns the cost of a key on the first day, and from the third day on. The second day is a transition, because
// the removal of expired records can lag by a day.
func (l wearLoad) bytesPerKey(bytesOfDay func(today int) float64) (filling, steady float64) {
	const firstSteadyDay = 2
	for today := range wearDays {
		perKey := bytesOfDay(today) / float64(l.stepsPerDay()*l.keys)
		switch {
		case today == 0:
			filling = perKey
		case today >= firstSteadyDay:
			steady += perKey / (wearDays - firstSteadyDay)
		}
	}
	return filling, steady
}

// steadyWear measures stores in which as many records expire as arrive. A benchmark cannot use synctest, so each load runs
// as a test in a child process.
func steadyWear(b *testing.B) {
	loads := wearLoads
	if testing.Short() {
		loads = []wearLoad{quickWearLoad}
	}
	for _, load := range loads {
		b.Run(load.name, func(b *testing.B) {
			for b.Loop() {
				cmd := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^TestWearLoad$")
				cmd.Env = append(os.Environ(), wearLoadVariable+"="+load.name)
				out, err := cmd.CombinedOutput()
				require.NoError(b, err, "%s", out)
				var filling, steady float64
				_, err = fmt.Sscan(string(out), &filling, &steady)
				require.NoError(b, err, "%s", out)

				b.ReportMetric(filling, "filling-B/key")
				b.ReportMetric(steady, "B/key")
				b.ReportMetric(sqliteWear(b, load), "sqlite-B/key")
			}
		})
	}
}

// TestWearLoad checks that a load reaches the steady state. For steadyWear, it also prints the bytes written per key.
func TestWearLoad(t *testing.T) {
	load, requested := quickWearLoad, os.Getenv(wearLoadVariable)
	for _, l := range wearLoads {
		if l.name == requested {
			load = l
		}
	}
	synctest.Test(t, func(t *testing.T) {
		path, made := newPath(t), 0
		g, err := load.open(path, idem.WithRetention(day), idem.WithBolt(hook.With(idem.BoltConfig{}, engine.Hooks{Tap: padJournal})))
		require.NoError(t, err)
		time.Sleep(time.Second) // so that calls do not race with the janitor's rounds
		filling, steady := load.bytesPerKey(func(int) float64 {
			before := written(t)
			for range load.stepsPerDay() {
				for range load.keys {
					require.NoError(t, pay(g, made))
					made++
				}
				time.Sleep(load.interval)
			}
			return written(t) - before
		})
		require.NoError(t, g.Close())

		records, _ := held(t, path)
		require.Less(t, records, 2*made/wearDays, "expired records must be removed, or their cost is missing from the figures")
		if requested != "" {
			fmt.Println(filling, steady)
		}
	})
}
