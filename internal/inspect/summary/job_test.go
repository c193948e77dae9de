package summary

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func command(t *testing.T, key, state string) *idem.Record {
	t.Helper()
	argv, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte("true")}})
	require.NoError(t, err)
	scope, id, _ := strings.Cut(key, "/")
	return &idem.Record{Key: idem.Key{Scope: scope, ID: id}, Kind: "run", Fingerprint: argv, Resume: state == "retryable"}
}

// addCommands completes a summary with the given states by key.
func addCommands(t *testing.T, s *Summary, states map[string]string) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(states)) {
		s.Add(command(t, key, states[key]), states[key], nil)
	}
	s.Reached("")
}

func TestJobIsJudgedByItsLatestPeriod(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		keys                    string
		retryable, ended, final int64
	}{
		"not ended":           {"a@2999-01-01@UTC=retryable", 1, 0, 0},
		"ended":               {"a@2001-01-01@UTC=retryable", 1, 1, 0},
		"later success":       {"a@2001-01-01@UTC=retryable a@2001-01-02@UTC=failed a@2001-01-03@UTC=completed", 0, 0, 0},
		"later failure":       {"a@2001-W01@UTC=retryable a@2001-W02@UTC=failed", 0, 0, 1},
		"earlier success":     {"a@2001-01@UTC=completed a@2001-02@UTC=retryable", 1, 1, 0},
		"later one runs":      {"a@2001-01-01@UTC=retryable a@2001-01-02@UTC=processing", 1, 1, 0},
		"later one killed":    {"a@2001-01-01@UTC=retryable a@2001-01-02@UTC=interrupted", 1, 1, 0},
		"other name":          {"a1@2001-01-01@UTC=retryable a2@2001-01-02@UTC=completed", 1, 1, 0},
		"other unit":          {"a@2001-01-01@UTC=retryable a@2001-02@UTC=completed", 1, 1, 0},
		"other zone":          {"a@2001-01-01@UTC=retryable a@2001-01-02@Asia/Tokyo=completed", 1, 1, 0},
		"interleaved jobs":    {"a@2001-01-01@UTC=retryable a@2001-01@UTC=failed a@2001-02-01@UTC=completed", 0, 0, 1},
		"repeated hour fails": {"a@2001-10-28T02+02:00=completed a@2001-10-28T02+01:00=retryable", 1, 1, 0},
		"repeated hour works": {"a@2001-10-28T02+02:00=retryable a@2001-10-28T02+01:00=completed", 0, 0, 0},
		"unknown end":         {"a@2001-01-01@+01:00=retryable", 1, 0, 0},
		"unknown end, later":  {"a@2001-01-01@+01:00=retryable a@2001-06-01@+02:00=processing", 1, 1, 0},
		"boot":                {"a@boot-1=retryable a@boot-2=failed a@boot-3=completed", 1, 0, 0},
	} {
		run, each := map[string]string{}, map[string]string{}
		for word := range strings.FieldsSeq(c.keys) {
			id, state, _ := strings.Cut(word, "=")
			job, when, _ := strings.Cut(id, "@")
			run["run/"+id], each[period.Scope(job, when)+"/item"] = state, state
		}
		for _, states := range []map[string]string{run, each} {
			s := New(time.Now(), 1, nil)
			addCommands(t, s, states)
			f := s.Attention.Failures
			require.Equal(t, []int64{c.retryable, c.ended, c.final, 0}, []int64{f.Retryable.Count, f.Ended, f.Periodic.Count, f.GivenUp.Count}, "%s: %v", name, states)
			require.EqualValues(t, strings.Count(c.keys, "retryable"), s.Retryable.Count, name)
		}
	}
}

func TestStoppedPeriodOfABatch(t *testing.T) {
	t.Parallel()
	const first, next = "a@2001-01-01@UTC", "a@2001-01-02@UTC"
	for name, c := range map[string]struct {
		later                     []string
		atLimit                   bool
		only                      *selector.Matcher
		ended, failing, retryable int64
	}{
		"latest":          {ended: 1, failing: 1, retryable: 1},
		"at --limit":      {atLimit: true, failing: 1, retryable: 1},
		"later one runs":  {later: []string{"completed", "processing"}, ended: 1, failing: 1, retryable: 1},
		"superseded":      {later: []string{"completed"}},
		"whole scopes":    {later: []string{"completed"}, only: &selector.Matcher{Selector: selector.Selector{Scope: "a@*"}}},
		"parts of scopes": {later: []string{"completed"}, only: &selector.Matcher{Selector: selector.Selector{ID: "0"}}, retryable: 1},
	} {
		now := time.Now()
		s := New(now, 1, []idem.HourCounts{hourOf(now, first, idem.EventReleased, 10)})
		s.Only, s.Lists.byScope = c.only, map[string]*worklist.Stored{first: {List: worklist.List{AtLeast: 3, AtLimit: c.atLimit}}}
		states := map[string]string{first + "/0": "retryable"}
		for i, state := range c.later {
			states[fmt.Sprint(next, "/", i)] = state
		}
		addCommands(t, s, states)
		a := s.Attention
		require.Equal(t, []int64{c.ended, c.failing, c.retryable}, []int64{a.Ended.Count, int64(len(a.Failing)), a.Failures.Retryable.Count}, name)
		require.Zero(t, a.Unfinished.Count+a.Progressing.Count, name)
		require.EqualValues(t, 1, a.Jobs.Count, name)
		require.EqualValues(t, len(states), a.Jobs.First[0].Records, name)
	}
}

func TestJobsAreNotKept(t *testing.T) {
	t.Parallel()
	s := New(time.Now(), 1, nil)
	for i := range 1000 {
		s.Add(command(t, fmt.Sprintf("run/%02d@2001-01-%02d@UTC", i/20, 1+i%20), "failed"), "failed", nil)
		require.Len(t, s.jobs, 1)
		require.Len(t, s.jobs[0].pending, 1)
	}
	s.Reached("")
	require.EqualValues(t, 50, s.Attention.Failures.Periodic.Count)
}

func TestResolvedFailureIsNotNoted(t *testing.T) {
	t.Parallel()
	s := New(time.Now(), 1, nil)
	for _, key := range []string{"run/a", "run/a@2001-01-01@UTC"} {
		rec := command(t, key, "failed")
		rec.Note = note.Resolved("canceled")
		s.Add(rec, "failed", nil)
	}
	s.Reached("")
	require.Zero(t, s.Attention.Failures)
}

func TestPeriodicKeyIsStuckLater(t *testing.T) {
	t.Parallel()
	for key, limit := range map[string]time.Duration{
		"run/a":                         time.Minute,
		"run/a@2001-01-01T00+00:00@UTC": time.Hour,
		"run/a@2001-W01@UTC":            24 * time.Hour,
		"a@2001-W01@UTC/item":           time.Hour,
	} {
		scope, _, _ := strings.Cut(key, "/")
		for want, ran := range []time.Duration{limit - time.Second, limit + time.Second} {
			s := New(time.Now(), 1, []idem.HourCounts{{Scopes: map[string]idem.CallCounts{scope: {Ran: idem.Durations{time.Second: 30}}}}})
			rec := command(t, key, "processing")
			rec.StartedAt = s.At.Add(-ran)
			s.Add(rec, "processing", nil)
			require.EqualValues(t, want, s.Stuck.Count, "%s after %s", key, ran)
		}
	}
}

func TestRerunIsNotedFromTheThirdAttempt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key, state string
		attempt    int
		noted      int64
	}{
		{"run/a@2001-01-01@UTC", "processing", 2, 0},
		{"run/a@2001-01-01@UTC", "processing", 3, 1},
		{"a@2001-01-01@UTC/item", "processing", 4, 1},
		{"a@2001-01-01@UTC/item", "completed", 4, 0},
		{"a@2001-01-01@UTC/item", "retryable", 4, 0},
		{"run/a", "processing", 4, 0},
	} {
		s, rec := New(time.Now(), 1, nil), command(t, c.key, c.state)
		rec.Attempt = c.attempt
		s.Add(rec, c.state, nil)
		require.Equal(t, c.noted, s.Attention.Reruns.Count, "%+v", c)
	}
}

func hourOf(at time.Time, scope string, event idem.EventKind, count uint64) idem.HourCounts {
	return idem.HourCounts{Hour: at.Truncate(time.Hour), Scopes: map[string]idem.CallCounts{scope: {Events: map[idem.EventKind]uint64{event: count}}}}
}

func TestNoRetryIsPromisedAfterThePeriodOfAFunction(t *testing.T) {
	for scope, lapsed := range map[string]int64{"dump@2001-01-01@UTC": 1, "dump@3d-2001-01-01@UTC": 1, "dump@year-2999@UTC": 0, "dump@2001-01@acme": 0} {
		var b Batch
		failure := idem.Record{Key: idem.Key{Scope: scope, ID: "a"}, Kind: "func", State: idem.Interrupted, Resume: true, Error: "no"}
		b.Add(&failure, string(shown.Retryable), nil)
		require.Equal(t, lapsed, b.Lapsed, scope)
	}
}
