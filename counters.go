package idem

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/idembolt/idem/internal/core/history"
)

// Counters is a snapshot of what a guard has seen since it was made.
type Counters struct {
	Executed    uint64 `json:"executed"`
	Replayed    uint64 `json:"replayed"`
	InProgress  uint64 `json:"in_progress"`
	Mismatch    uint64 `json:"mismatch"`
	Interrupted uint64 `json:"interrupted"`
	Released    uint64 `json:"released"`
	Failed      uint64 `json:"failed"`
	Expired     uint64 `json:"expired"`
	LeaseLost   uint64 `json:"lease_lost"`
	Rejected    uint64 `json:"rejected"`
	StoreError  uint64 `json:"store_error"`
	Unprotected uint64 `json:"unprotected"`
	// RejectedBy splits Rejected by reason.
	RejectedBy map[RejectReason]uint64 `json:"rejected_by"`
	// Ran has the functions by how long they ran, however they ended, and RanTotal is the sum. Both are nanoseconds in JSON.
	Ran      Durations     `json:"ran_ns"`
	RanTotal time.Duration `json:"ran_total_ns"`
	// Suspects are the keys that came with the most different contents, worst
	// first, at most ten: a client that sends one key for everything shows here.
	Suspects []Suspect `json:"suspects"`
}

// Suspect is a key that came with other content than it was first used with.
type Suspect struct {
	Key        Key
	Mismatches uint64
	// Distinct estimates how many different contents came; exact for a few,
	// saturating at about 260.
	Distinct int
}

// Of returns the counter of events of one kind.
func (c *Counters) Of(kind EventKind) uint64 {
	switch kind {
	case EventExecuted:
		return c.Executed
	case EventReplayed:
		return c.Replayed
	case EventInProgress:
		return c.InProgress
	case EventMismatch:
		return c.Mismatch
	case EventInterrupted:
		return c.Interrupted
	case EventReleased:
		return c.Released
	case EventFailed:
		return c.Failed
	case EventExpired:
		return c.Expired
	case EventLeaseLost:
		return c.LeaseLost
	case EventRejected:
		return c.Rejected
	case EventStoreError:
		return c.StoreError
	case EventUnprotected:
		return c.Unprotected
	}
	return 0
}

// HitRate is the share of calls answered from a record among all calls that
// were answered from a record or ran the function to a known outcome, from 0 to 1. Interrupted runs
// are not counted. It is 0 before the first such call.
func (c Counters) HitRate() float64 {
	ran := c.Executed + c.Failed + c.Released
	if c.Replayed+ran == 0 {
		return 0
	}
	return float64(c.Replayed) / float64(c.Replayed+ran)
}

// suspectsTracked bounds the memory spent on keys with mismatches.
const suspectsTracked = 256

type counters struct {
	byKind   [eventKinds + 1]atomic.Uint64
	ran      [history.Buckets]atomic.Uint64
	ranTotal atomic.Int64

	mu       sync.Mutex
	rejected map[RejectReason]uint64
	suspects *lru.Cache[Key, mismatches]
}

func newCounters() *counters {
	suspects, err := lru.New[Key, mismatches](suspectsTracked)
	if err != nil {
		panic(err) // only for a size that is not positive
	}
	return &counters{rejected: make(map[RejectReason]uint64), suspects: suspects}
}

func (c *counters) add(e Event) {
	n := uint64(1)
	if e.Kind == EventExpired {
		n = uint64(e.Count)
	}
	c.byKind[e.Kind].Add(n)
	if e.Ran > 0 {
		c.ran[history.Bucket(e.Ran)].Add(1)
		c.ranTotal.Add(int64(e.Ran))
	}
	switch e.Kind {
	case EventRejected:
		c.mu.Lock()
		c.rejected[e.Reason]++
		c.mu.Unlock()
	case EventMismatch:
		c.mu.Lock()
		m, _ := c.suspects.Get(e.Key)
		m.add(e.Fingerprint)
		c.suspects.Add(e.Key, m)
		c.mu.Unlock()
	}
}

func (c *counters) snapshot() Counters {
	get := func(k EventKind) uint64 { return c.byKind[k].Load() }
	s := Counters{
		Executed: get(EventExecuted), Replayed: get(EventReplayed), InProgress: get(EventInProgress),
		Mismatch: get(EventMismatch), Interrupted: get(EventInterrupted), Released: get(EventReleased),
		Failed: get(EventFailed), Expired: get(EventExpired), LeaseLost: get(EventLeaseLost),
		Rejected: get(EventRejected), StoreError: get(EventStoreError),
		Unprotected: get(EventUnprotected),
		RejectedBy:  make(map[RejectReason]uint64),
		Ran:         make(Durations), RanTotal: time.Duration(c.ranTotal.Load()),
	}
	for i := range c.ran {
		if n := c.ran[i].Load(); n > 0 {
			s.Ran[history.Bound(i)] = n
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for reason, n := range c.rejected {
		s.RejectedBy[reason] = n
	}
	for _, key := range c.suspects.Keys() {
		if m, ok := c.suspects.Peek(key); ok {
			s.Suspects = append(s.Suspects, Suspect{Key: key, Mismatches: m.count, Distinct: m.distinct()})
		}
	}
	slices.SortFunc(s.Suspects, func(a, b Suspect) int {
		return cmp.Or(cmp.Compare(b.Distinct, a.Distinct), cmp.Compare(b.Mismatches, a.Mismatches),
			cmp.Compare(a.Key.String(), b.Key.String()))
	})
	s.Suspects = s.Suspects[:min(len(s.Suspects), 10)]
	return s
}
