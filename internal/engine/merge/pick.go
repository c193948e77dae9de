package merge

import (
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/run"
)

// This file is the merging policy of all roles. docs/adr/0015-sorted-runs.md has its reasons.

const (
	// TierRuns is how many small runs of about the same size are merged into one.
	TierRuns = 16
	// littleToMerge is the size of a run that can be written again for the sake of a single item.
	littleToMerge = 1 << 20
	// largeRun is the size from which a run is rewritten only to reclaim space, or beyond crowdedRuns.
	largeRun = TierRuns * littleToMerge
	// crowdedRuns is the most runs that Pick leaves, because scans and short processes look into
	// each. Beyond it, merging does not pause.
	crowdedRuns = 3 * TierRuns
	// worstWaste is the part of all runs, in eighths, that may have expired before the space is made free again.
	worstWaste = 2
	// longestWait is how long a Patient caller leaves an expired item in a run that has few others.
	longestWait = 24 * time.Hour
)

// Urgency is how few expired items justify rewriting a run. A service treats its runs above littleToMerge as Lazy.
type Urgency int

const (
	// Lazy waits until the run has expired but for some outliers, or worstWaste of all runs.
	Lazy Urgency = iota
	// Patient waits until about an eighth of the run has expired, or one item longestWait ago. In the steady state some item
	// expires in every round of a janitor, which must not rewrite a run each time.
	Patient
	// Eager rewrites the run for a single item.
	Eager
)

// rewrites reports whether u rewrites a run that Lazy would leave.
func (u Urgency) rewrites(r *run.Run, now int64) bool {
	if u == Patient {
		return isWasteful(r, r.Expired(now)) || r.HasExpired(now-longestWait.Microseconds())
	}
	return u == Eager && r.HasExpired(now)
}

// isWasteful reports whether waste is about an eighth of a run, or more.
func isWasteful(r *run.Run, waste int64) bool { return 9*waste > r.Bytes() }

// Pick returns what to merge next, or nil if there is nothing to gain.
func (m *Merger) Pick(urgency Urgency) Job {
	runs, now := m.w.Current().Runs, clock.Micros(m.w.Clock.Removable(m.w.Clock.Now())[0].To)
	var all, waste int64
	worst, worstShare := -1, int64(0)
	for i, r := range slices.Backward(runs) { // oldest first: an item cannot go while an older run has its key
		size, over := r.Bytes(), r.Expired(now)
		all, waste = all+size, waste+over
		share := 8 * over / max(1, size)
		if share > worstShare {
			worst, worstShare = i, share
		}
		if share >= 7 && !r.IsEnding(now) || (m.w.Config.Visitor || size <= littleToMerge) && urgency.rewrites(r, now) {
			return NewJob(runs[i : i+1])
		}
	}
	if worst >= 0 && 8*waste > worstWaste*all {
		return NewJob(runs[worst : worst+1])
	}
	if inputs := halfMerged(runs); inputs != nil {
		return NewJob(inputs)
	}
	if inputs := fullTier(runs); inputs != nil {
		return NewJob(inputs)
	}
	crowded := len(runs) > crowdedRuns
	if !crowded && !m.mostlyObsolete(runs, all) {
		return nil
	}
	// A caller that picks before every step would otherwise start an earlier merge again, and might never finish one.
	if rest := remainder(runs); rest != nil {
		return NewJob(rest)
	}
	if crowded {
		return NewJob(mostEven(runs))
	}
	return NewJob(runs)
}

// fullTier returns at least TierRuns neighbours that are all tiny, or else all small. Without such, it returns nil.
func fullTier(runs run.Set) run.Set {
	for _, below := range []int64{littleToMerge, largeRun} {
		for first := 0; first < len(runs); {
			end := first
			for end < len(runs) && runs[end].Bytes() < below {
				end++
			}
			if end-first >= TierRuns {
				return runs[first:end]
			}
			first = end + 1
		}
	}
	return nil
}

// halfMerged returns the inputs of a merge that was begun and not finished, or nil. Short-lived holders that each started it
// again would never reach its end. An earlier merge may have come further in some of the inputs.
func halfMerged(runs run.Set) run.Set {
	for first, r := range runs {
		end := first + 1
		for r.After != "" && end < len(runs) && runs[end].After != "" {
			end++
		}
		if end-first > 1 {
			return runs[first:end]
		}
	}
	return nil
}

// remainder returns a run of which only a part has been merged, or nil. Merging it alone appends it to that part.
func remainder(runs run.Set) run.Set {
	if i := slices.IndexFunc(runs, func(r *run.Run) bool { return r.After != "" }); i >= 0 {
		return runs[i : i+1]
	}
	return nil
}

// NearlyMerged returns a remainder that is no larger than its merged part, or nil. Expiry may stop
// after the first table of a large run, whose rest is not worth rewriting.
func NearlyMerged(runs run.Set) run.Set {
	for i := 1; i < len(runs); i++ {
		if rest := runs[i : i+1]; runs[i-1].EndsBefore(rest) && rest[0].Bytes() <= runs[i-1].Bytes() {
			return rest
		}
	}
	return nil
}

// mostEven returns the neighbours, at most TierRuns, whose merge is the greatest multiple of the
// largest one. Each byte then needs few merges to reach any size. The cheapest merge would instead
// add every new run to the previous one, once large runs have taken all places.
func mostEven(runs run.Set) (best run.Set) {
	sizes := make([]int64, len(runs))
	for i, r := range runs {
		sizes[i] = max(1, r.Bytes())
	}
	var most int64
	for first := range runs {
		sum, largest := sizes[first], sizes[first]
		for last := first + 1; last < min(first+TierRuns, len(runs)); last++ {
			sum, largest = sum+sizes[last], max(largest, sizes[last])
			if multiple := (sum + largest/2) / largest; multiple > most { // rounded, so that the newest of similar choices wins
				best, most = runs[first:last+1], multiple
			}
		}
	}
	return best
}
