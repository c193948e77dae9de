package expiry_test

import (
	"context"
	"fmt"
	"math"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// resources are what a process must not accumulate.
type resources struct{ heap, goroutines, descriptors int }

func resourcesInUse(t *testing.T) resources {
	synctest.Wait()
	runtime.GC()
	runtime.GC() // the first only moves pooled buffers aside
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	descriptors, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	return resources{int(memory.HeapAlloc), runtime.NumGoroutine(), len(descriptors)}
}

// soak is a program whose live data is constant, because as many keys expire as it adds.
type soak struct {
	t     *testing.T
	guard *idem.Guard
	keys  int
}

// hour adds 300 keys, and returns the least use between them, which excludes work in progress.
// Long keys and results fill the journal quickly, and make the description of each table large.
func (s *soak) hour() resources {
	least := resources{math.MaxInt, math.MaxInt, math.MaxInt}
	work := func(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, 3000), nil }
	for range 6 {
		for range 50 {
			s.keys++
			_, err := idem.Do(s.t.Context(), s.guard, idem.Key{Scope: "soak", ID: fmt.Sprintf("%0250s", key(s.keys).ID)}, nil, work)
			require.NoError(s.t, err)
		}
		time.Sleep(10 * time.Minute)
		now := resourcesInUse(s.t)
		least = resources{min(least.heap, now.heap), min(least.goroutines, now.goroutines), min(least.descriptors, now.descriptors)}
	}
	return least
}

// The store is reopened, because only an opening that finds tables can keep them in memory. The
// test is not parallel, because it measures the whole process.
func TestReopenedStoreLevelsOff(t *testing.T) {
	const mostGrowth = 128 << 10
	for name, open := range map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path, s := newPath(t), &soak{t: t}
				start := func() {
					var err error
					s.guard, err = open(path, idem.WithRetention(3*time.Hour),
						idem.WithBolt(idem.BoltConfig{Grace: -1, CacheBytes: -1, SegmentBytes: hook.MinSegmentBytes}))
					require.NoError(t, err)
				}
				start()
				for range 3 {
					s.hour()
				}
				require.NoError(t, s.guard.Close())

				start()
				defer func() { require.NoError(t, s.guard.Close()) }()
				s.hour()
				early, late := s.hour(), resources{}
				for range torture.Size(200, 16) {
					late = s.hour()
				}
				t.Logf("from %+v to %+v", early, late)
				require.Less(t, late.heap-early.heap, mostGrowth)
				require.LessOrEqual(t, late.goroutines, early.goroutines)
				require.LessOrEqual(t, late.descriptors, early.descriptors)
			})
		})
	}
}
