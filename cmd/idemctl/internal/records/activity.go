package records

import (
	"maps"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// ActivityJSON is what became of calls in some time.
type ActivityJSON struct {
	Events    map[string]uint64 `json:"events"`
	Rejected  map[string]uint64 `json:"rejected"`
	Conflicts uint64            `json:"conflicts"`
	Failed    uint64            `json:"failed"`
	Failures  map[string]uint64 `json:"failures"`
	HitRate   *float64          `json:"hit_rate"`
	RanMS     *PercentilesJSON  `json:"ran_ms"`
}

// PercentilesJSON says how long functions ran, in milliseconds.
type PercentilesJSON struct {
	P50 float64 `json:"p50"`
	P95 float64 `json:"p95"`
	P99 float64 `json:"p99"`
}

// NewActivityJSON returns the JSON form.
func NewActivityJSON(c idem.CallCounts) ActivityJSON {
	j := ActivityJSON{
		Events: make(map[string]uint64), Rejected: make(map[string]uint64), Failures: make(map[string]uint64),
		Conflicts: c.Conflicts(), Failed: c.Failed(), RanMS: NewPercentilesJSON(c.Ran),
	}
	for _, kind := range idem.EventKinds() {
		j.Events[kind.String()] = c.Events[kind]
	}
	for reason, n := range c.Rejected {
		j.Rejected[string(reason)] = n
	}
	maps.Copy(j.Failures, c.Failures)
	if c.Answered() > 0 {
		rate := c.HitRate()
		j.HitRate = &rate
	}
	return j
}

// NewPercentilesJSON returns the JSON form, nil if no function ran.
func NewPercentilesJSON(d idem.Durations) *PercentilesJSON {
	if d.Count() == 0 {
		return nil
	}
	ms := func(p float64) float64 { return float64(d.Percentile(p)) / float64(time.Millisecond) }
	return &PercentilesJSON{ms(0.5), ms(0.95), ms(0.99)}
}

// Percentiles says how long functions ran.
func Percentiles(d idem.Durations) string {
	text := func(p float64) string { return summary.FormatDuration(d.Percentile(p)) }
	return "p50 " + text(0.5) + "  p95 " + text(0.95) + "  p99 " + text(0.99)
}
