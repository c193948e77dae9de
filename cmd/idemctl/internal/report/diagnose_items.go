package report

import (
	"fmt"
	"slices"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// This file reports the items whose next call differs from what the state of their records suggests.

const (
	changedFix = "Call the job with --on-change rerun to run the work again, or with --on-change accept to keep it done. " +
		"A Go program must pass the original input, or use idem.WithRerunOnChange."
	heldBackFix = "The job's output names each item and its cause. Remove the cause, and call the job again."
	endedRule   = "The period has ended, so another call would start a new one and run all of its work."
	flushRule   = "The next call with such a key completes it without running it, or finds it interrupted if its files may be lost, as after a restart."
)

// diagnoseChanged reports the completed keys whose input the job's last call has rejected.
func diagnoseChanged(a *app.App, f *findings, s *statistics) {
	describe := func(keys summary.Sample) string {
		if keys.Count == 1 {
			return "the input of a completed key has changed: " + s.keyText(keys.Oldest)
		}
		return fmt.Sprintf("the input of %s has changed, such as %s", human.Plural(keys.Count, "completed key"), s.keyText(keys.Oldest))
	}
	if keys := s.Attention.Failures.Changed; keys.Count > 0 {
		f.add(severityWarning, "changed-input", describe(keys), advice{
			why:      "The job's calls fail, and the new input is not being processed.",
			fix:      inPeriod(keys.Oldest.Scope, keys.Oldest.ID, changedFix),
			commands: []string{a.Hint("stats " + app.FlagHint("--scope", keys.Oldest.Scope))},
		})
	}
	if keys := s.Attention.Failures.ChangedEnded; keys.Count > 0 {
		f.add(severityNote, "changed-period", "in a period that has ended, "+describe(keys), advice{
			why: "The new input was not processed. " + endedRule, fix: periodFix, commands: []string{s.getHint(a, keys.Oldest.Key())},
		})
	}
}

// diagnoseRejected reports the completed keys that keep rejecting the calls of run.
func diagnoseRejected(a *app.App, f *findings, s *statistics) {
	keys, level, span := s.Attention.Failures.LongRejected, severityWarning, "for more than a day"
	if keys.Count == 0 {
		keys, level, span = s.Attention.Failures.Rejected, severityNote, "repeatedly"
	}
	if keys.Count == 0 {
		return
	}
	seen := fmt.Sprintf("calls of run were rejected %s by %s: %s", span, human.Plural(keys.Count, "completed key"), firstFew([]string{s.keyText(keys.Oldest)}, keys.Count))
	f.add(level, "rejected-calls", seen, advice{
		why: "Their command, --env or --input differs from that of the key's run, so they did not run.",
		fix: "Give different work a different --key, or add --on-change rerun to the job. " +
			"The finding ends when a call with the key succeeds, or a week after the last rejection.",
		commands: []string{s.getHint(a, keys.Oldest.Key())},
	})
}

// inPeriod returns advice to call a job again, as far as the period of its key allows that.
func inPeriod(scope, id, fix string) string {
	switch name, end := period.OfKey(scope, id); {
	case period.Ended(scope, id):
		return endedRule
	case name != "" && end.IsZero():
		return fix + " " + periodRule
	}
	return fix
}

// diagnoseHeldBack reports the batches whose last call has failed items without running them.
func diagnoseHeldBack(a *app.App, f *findings, s *statistics) {
	const causes = "They have an invalid, doubtful or respelled value, an unreadable input, or the id of another item"
	describe := func(batches summary.Top[summary.Batch]) (seen string, commands []string) {
		var named []string
		for _, b := range batches.First {
			named = append(named, fmt.Sprintf("%s (%s)", render.Printable(b.Scope), human.Plural(b.HeldBack(), "item")))
		}
		return "items were held back in " + firstFew(named, batches.Count), []string{a.Hint("stats " + app.FlagHint("--scope", batches.First[0].Scope))}
	}
	if batches := s.Attention.HeldBack; batches.Count > 0 {
		why := causes + ", so calls fail without running them."
		if slices.ContainsFunc(batches.First, func(b *summary.Batch) bool { return period.InKey(b.Scope, "") }) {
			why += " " + periodRule
		}
		seen, commands := describe(batches)
		f.add(severityWarning, "held-back", seen, advice{why: why, fix: heldBackFix, commands: commands})
	}
	if batches := s.Attention.HeldBackEnded; batches.Count > 0 {
		seen, commands := describe(batches)
		f.add(severityNote, "held-back-period", seen, advice{why: causes + ". " + endedRule, fix: periodFix, commands: commands})
	}
}

// diagnoseAwaitingFlush reports the successes that a killed batch has not recorded as completed.
func diagnoseAwaitingFlush(a *app.App, f *findings, s *statistics) {
	keys := s.Attention.Failures.AwaitingFlush
	if keys.Count == 0 {
		return
	}
	f.add(severityNote, "awaiting-flush", describeAwaitingFlush(keys.Count)+s.oldestText(keys), advice{
		why:      flushRule,
		fix:      inPeriod(keys.Oldest.Scope, keys.Oldest.ID, "Call the job again.") + " Do not resolve the keys with --retry, which would repeat their work.",
		commands: []string{s.getHint(a, keys.Oldest.Key())},
	})
}

func describeAwaitingFlush(count int64) string {
	return human.Plural(count, "command") + " succeeded, but the call ended before it flushed the files"
}
