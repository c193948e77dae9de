package summary

import (
	"slices"
	"time"
)

// Times returns every store time of a finished summary, for conversion.
func (s *Summary) Times() []*time.Time {
	times := append(s.Attempts.Times(), &s.At)
	for _, state := range s.States {
		times = append(times, &state.Oldest)
	}
	for _, scope := range slices.Concat(s.Scopes.First, s.Attention.Scopes.First, s.Attention.Jobs.First) {
		times = append(times, &scope.UpdatedAt)
	}
	for _, b := range slices.Concat(s.Batches.First, s.Attention.Unfinished.First, s.Attention.Progressing.First, s.Attention.Ended.First,
		s.Attention.HeldBack.First, s.Attention.HeldBackEnded.First, s.Attention.FailedLists.First) {
		times = append(times, &b.UpdatedAt)
	}
	failures := &s.Attention.Failures
	entries := []*Entry{
		failures.Retryable.Oldest, failures.Persistent.Oldest, failures.Transient.Oldest, failures.GivenUp.Oldest,
		failures.Periodic.Oldest, failures.Changed.Oldest, failures.AwaitingFlush.Oldest, s.Attention.Permanent.Oldest, s.Attention.Reruns.Oldest,
		failures.Rejected.Oldest, failures.LongRejected.Oldest, failures.ChangedEnded.Oldest,
	}
	for _, list := range s.lists() {
		entries = append(entries, list.First...)
	}
	for _, e := range entries {
		if e != nil {
			times = append(times, &e.StartedAt, &e.UpdatedAt, &e.LeaseUntil, &e.ExpiresAt, &e.LastReplayAt, &e.FailingSince, &e.RetryAt)
		}
	}
	return times
}

// Times returns every store time, for conversion.
func (a *Attempts) Times() []*time.Time { return []*time.Time{&a.Oldest, &a.SettleBy, &a.At} }
