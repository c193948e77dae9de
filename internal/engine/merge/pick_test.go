package merge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

const mib = 1 << 20

// sizeModel is a store whose runs have only sizes.
type sizeModel struct {
	*Merger
	runs      run.Set
	lastID    uint64
	rewritten int64 // by merges of several runs
}

func newSizeModel() *sizeModel {
	r := view.NewReader(nil, &format.Stored{}, &view.Journal{}, clock.New(time.Now(), clock.State{}, 0, false), view.Rules{})
	return &sizeModel{Merger: New(&writer.Writer{Reader: r})}
}

// replace puts one run in the place of some, and merges until Pick finds nothing.
func (m *sizeModel) replace(first, end int, bytes int64) {
	table := &run.Table{Bytes: bytes}
	for i := range table.Ends {
		table.Ends[i] = math.MaxInt64
	}
	m.lastID++
	m.runs = slices.Concat(m.runs[:first], run.Set{{ID: m.lastID, Tables: []*run.Table{table}}}, m.runs[end:])
	m.w.Change(func(v *view.View) { v.Runs = m.runs })
	if job := m.Pick(Lazy); job != nil {
		first = slices.IndexFunc(m.runs, func(r *run.Run) bool { return r.ID == job[0] })
		m.rewritten += job.left(m.runs)
		m.replace(first, first+len(job), job.left(m.runs))
	}
}

// mostMerges bounds how often a byte is merged on average while a store grows to a size.
func mostMerges(bytes int64) float64 {
	return math.Ceil(math.Log(float64(bytes+mib)/mib) / math.Log(4))
}

func TestRecordIsMergedOnce(t *testing.T) {
	t.Parallel()
	const flushed = 5 * mib // a default segment of claims and results
	m := newSizeModel()
	for added := int64(flushed); len(m.runs) < crowdedRuns; added += flushed {
		m.replace(0, 0, flushed)
		require.LessOrEqual(t, m.rewritten, added)
	}
	require.Greater(t, m.runs.Bytes(), int64(2500*mib))
}

// The number of runs and the rewriting are bounded, whatever the order of sizes.
func TestPickBoundsRunsAndRewriting(t *testing.T) {
	t.Parallel()
	alternating := func(every int, large int64) func(*rand.Rand, int) int64 {
		return func(_ *rand.Rand, n int) int64 {
			if n%every == 0 {
				return large
			}
			return mib
		}
	}
	for name, size := range map[string]func(random *rand.Rand, n int) int64{
		"equal":                 func(*rand.Rand, int) int64 { return 4 * mib },
		"random":                func(r *rand.Rand, _ int) int64 { return int64(math.Exp2(10 + 18*r.Float64())) },
		"alternating":           alternating(2, 20*mib),
		"too few between large": alternating(TierRuns, 300*mib),
	} {
		for suffix, shrinks := range map[string]bool{"": false, " with expiry": true} {
			t.Run(name+suffix, func(t *testing.T) {
				t.Parallel()
				random, m := rand.New(rand.NewPCG(1, 2)), newSizeModel()
				for n, added := 0, int64(0); added < 100e9; n++ {
					bytes := size(random, n)
					added += bytes
					m.replace(0, 0, bytes)
					if shrinks && random.IntN(20) == 0 {
						i := random.IntN(len(m.runs))
						m.replace(i, i+1, 1+m.runs[i].Bytes()>>random.IntN(8))
					}
					require.LessOrEqual(t, len(m.runs), crowdedRuns)
					require.LessOrEqual(t, float64(m.rewritten)/float64(added), mostMerges(added), "after %d bytes", added)
				}
			})
		}
	}
}
