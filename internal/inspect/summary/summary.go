// Package summary aggregates the records of a store and the history of its calls for stats, report,
// doctor, metrics and the web UI.
package summary

import (
	"cmp"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Summary is the result of one pass over the records, in constant memory. Its JSON is the response to GET /v1/summary.
type Summary struct {
	At       time.Time         `json:"at"`
	Next     string            `json:"next"` // the last key read if the counts are partial, otherwise ""
	Deadline time.Time         `json:"-"`    // if set, when to stop with partial counts
	Done     bool              `json:"-"`
	Only     *selector.Matcher `json:"-"` // if set, the records that count
	Outputs  Outputs           `json:"-"` // read before the records
	Lists    Lists             `json:"-"` // likewise

	Records           int64             `json:"records"`
	Damaged           int64             `json:"damaged"`
	Tokens            int               `json:"tokens"`  // unexpired
	Passive           int64             `json:"passive"` // processing without an attempt: see kind.Passive
	States            map[string]*State `json:"states"`
	OwnerGone         int64             `json:"interrupted_owner_gone"`
	LeaseOver         int64             `json:"interrupted_lease_over"`
	RetryableFailures int64             `json:"retryable_failures"` // see RetryableFailure
	Attempts          Attempts          `json:"attempts"`
	Replays           uint64            `json:"replays"`
	Mismatches        uint64            `json:"mismatches"`
	Hold              idem.Durations    `json:"hold"`
	CreatedPerHour    [24]int64         `json:"created_per_hour"` // ends with the current hour
	ExpirePerHour     [14 * 24]int64    `json:"expire_per_hour"`  // starts with the current hour
	ExpireLater       int64             `json:"expire_later"`

	Causes // of all scopes
	// Healed has the last errors of completed keys that failed within Only.Since, if that is set.
	Healed Causes `json:"-"`

	Scopes      Top[Scope] `json:"scopes"`
	Batches     Top[Batch] `json:"batches"` // the scopes that have commands
	Largest     Top[Entry] `json:"largest"`
	Replayed    Top[Entry] `json:"replayed"`
	Suspects    Top[Entry] `json:"suspects"`
	Interrupted Top[Entry] `json:"interrupted"`
	Retryable   Top[Entry] `json:"retryable"`    // excludes locks, and commands that await a flush
	LateReplays Top[Entry] `json:"late_replays"` // in the last fifth of the retention, and its last year
	Stuck       Top[Entry] `json:"stuck"`

	Attention *Attention `json:"attention"` // nil if a service omits it: see Attention.Complete

	calls map[string]idem.CallCounts // the history, by scope
	met   map[string]bool            // those of its scopes in which a record was counted
	scope Scope                      // being counted: key order keeps a scope's records together
	batch Batch                      // of that scope
	data  ExpiringData               // likewise
	entry Entry                      // reused, so that Add does not allocate

	lastDay   []idem.HourCounts // the end of the history
	replays   replays           // of the scope being counted
	permanent Sample            // likewise: the candidates for Attention.Permanent
	failing   map[string]uint64 // the candidates for Attention.Failing
	period    *jobPeriod        // of the scope being counted, or nil
	jobs      []*job            // those that may have further keys
}

// State sums the records in one state.
type State struct {
	Count  int64     `json:"count"`
	Bytes  int64     `json:"bytes"`
	Oldest time.Time `json:"oldest_created_at,omitzero"`
}

// Scope sums the records of one scope.
type Scope struct {
	Name    string `json:"scope"`
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	Replays uint64 `json:"replays"`
	Periods int    `json:"periods,omitempty"` // in Attention.Jobs, how many scopes of a periodic batch are summed

	// These count by shown.State.Outcome.
	Completed   int64     `json:"completed"`
	Failed      int64     `json:"failed"`
	Interrupted int64     `json:"interrupted"`
	Running     int64     `json:"running"`
	Expired     int64     `json:"expired"`
	UpdatedAt   time.Time `json:"updated_at,omitzero"`

	// Unrecorded counts the items of package batch that have no separate record: duplicates, and
	// those that were held back.
	Unrecorded worklist.Keys `json:"unrecorded,omitzero"`
}

// New returns an empty summary with lists of up to limit entries. The history determines when an attempt is stuck.
func New(now time.Time, limit int, history []idem.HourCounts) *Summary {
	list := func(order func(a, b *Entry) int) Top[Entry] { return Top[Entry]{Limit: limit, Order: order} }
	oldest := list(func(a, b *Entry) int { return a.StartedAt.Compare(b.StartedAt) })
	s := &Summary{
		At: now, States: map[string]*State{}, Hold: idem.Durations{}, calls: map[string]idem.CallCounts{}, met: map[string]bool{},
		Attempts: Attempts{At: now}, Retryable: oldest, Stuck: oldest,
		Attention:   newAttention(limit),
		lastDay:     lastDay(now, history),
		failing:     map[string]uint64{},
		Scopes:      Top[Scope]{Limit: limit, Order: func(a, b *Scope) int { return cmp.Compare(b.Records, a.Records) }},
		Batches:     Top[Batch]{Limit: limit, Order: compareBatches},
		Largest:     list(func(a, b *Entry) int { return cmp.Compare(b.Size, a.Size) }),
		Replayed:    list(func(a, b *Entry) int { return cmp.Compare(b.Replays, a.Replays) }),
		Interrupted: list(firstToExpire),
		LateReplays: list(func(a, b *Entry) int { return cmp.Compare(a.LeftAtReplay(), b.LeftAtReplay()) }),
		Suspects: list(func(a, b *Entry) int {
			return cmp.Or(cmp.Compare(b.DistinctMismatches, a.DistinctMismatches), cmp.Compare(b.Mismatches, a.Mismatches))
		}),
	}
	for _, hour := range history {
		for name, counts := range hour.Scopes {
			sum := s.calls[name]
			sum.Add(counts)
			s.calls[name] = sum
		}
	}
	for scope := range s.calls {
		s.judgeCalls(scope, now)
	}
	return s
}

// Query returns the scan that continues the pass. A selector takes expired records only if it names their state, as it does everywhere.
func (s *Summary) Query() idem.Query {
	return s.Only.Narrow(idem.Query{After: s.Next, Expired: s.Only == nil, OmitValues: true})
}

func (s *Summary) lists() []*Top[Entry] {
	return []*Top[Entry]{
		&s.Largest, &s.Replayed, &s.Suspects, &s.Interrupted, &s.Retryable, &s.LateReplays, &s.Stuck,
		&s.Attention.Steps.Forward, &s.Attention.Steps.Undoing,
	}
}

// Reached notes that the pass has read up to the key next, or everything if next is "". The lists are valid once it sets Done.
func (s *Summary) Reached(next string) {
	if s.Next, s.Done = next, next == "" || s.Overdue(); s.Done {
		if next != "" { // the last scope may have more records
			s.batch.Unwatch()
			s.Lists.faulty = nil
		}
		s.beginScope("")
		s.finish()
		s.Healed.finish()
		s.finishAttention()
		s.Scopes.Sort()
		s.Batches.Sort()
		for _, list := range s.lists() {
			list.Sort()
		}
	}
}

// Overdue reports whether the deadline has passed.
func (s *Summary) Overdue() bool { return !s.Deadline.IsZero() && !time.Now().Before(s.Deadline) }

// Count is the number of records in a state.
func (s *Summary) Count(state string) int64 { return cmp.Or(s.States[state], &State{}).Count }

// Running is the number of attempts in progress.
func (s *Summary) Running() int64 { return s.Count(string(shown.Processing)) - s.Passive }

// Live is the number that text calls "records": those that ls lists, without the expired ones.
func (s *Summary) Live() int64 { return s.Records - s.Count(string(shown.Expired)) }

// Selected reports whether the calls of a scope of the history belong to the selection. Calls are counted only by scope and hour, so
// under any other condition, they belong to it if the scope has a selected record.
func (s *Summary) Selected(scope string) bool {
	if s.Only == nil {
		return true
	}
	if scope == idem.OtherScopes {
		return s.countsLatestRecords() && s.Only.Scope == "" && s.Only.Prefix == ""
	}
	return s.Only.CoversScope(scope) && (s.countsLatestRecords() || s.met[scope])
}

// HoursBetween counts whole clock hours, as the history does.
func HoursBetween(then, now time.Time) int { return int(now.Unix()/3600 - then.Unix()/3600) }
