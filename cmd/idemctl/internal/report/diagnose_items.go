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
	flushRule   = "The next call with such a key completes it without running it, or finds it interrupted if its files may be lost, as after a restart."
)

// diagnoseChanged reports the completed keys whose input the job's last call has rejected.
func diagnoseChanged(a *app.App, f *findings, s *statistics) {
	keys := s.Attention.Failures.Changed
	if keys.Count == 0 {
		return
	}
	seen := fmt.Sprintf("the input of %s has changed, such as %s", human.Plural(keys.Count, "completed key"), s.keyText(keys.Oldest))
	if keys.Count == 1 {
		seen = "the input of a completed key has changed: " + s.keyText(keys.Oldest)
	}
	f.add(severityWarning, "changed-input", seen, advice{
		why:      "The job's calls fail, and the new input is not being processed.",
		fix:      changedFix,
		commands: []string{a.Hint("stats " + app.FlagHint("--scope", keys.Oldest.Scope))},
	})
}

// diagnoseHeldBack reports the batches whose last call has failed items without running them.
func diagnoseHeldBack(a *app.App, f *findings, s *statistics) {
	batches := s.Attention.HeldBack
	if batches.Count == 0 {
		return
	}
	var named []string
	for _, b := range batches.First {
		named = append(named, fmt.Sprintf("%s (%s)", render.Printable(b.Scope), human.Plural(b.HeldBack(), "item")))
	}
	why := "They have an invalid, doubtful or respelled value, or an unreadable input, so calls fail without running them."
	if slices.ContainsFunc(batches.First, func(b *summary.Batch) bool { return period.InKey(b.Scope, "") }) {
		why += " " + periodRule
	}
	f.add(severityWarning, "held-back", "items were held back in "+firstFew(named, batches.Count), advice{
		why: why, fix: heldBackFix, commands: []string{a.Hint("stats " + app.FlagHint("--scope", batches.First[0].Scope))},
	})
}

// diagnoseAwaitingFlush reports the successes that a killed batch has not recorded as completed.
func diagnoseAwaitingFlush(a *app.App, f *findings, s *statistics) {
	keys := s.Attention.Failures.AwaitingFlush
	if keys.Count == 0 {
		return
	}
	f.add(severityNote, "awaiting-flush", describeAwaitingFlush(keys.Count)+s.oldestText(keys), advice{
		why:      flushRule,
		fix:      "Call the job again. Do not resolve the keys with --retry, which would repeat their work.",
		commands: []string{s.getHint(a, keys.Oldest.Key())},
	})
}

func describeAwaitingFlush(count int64) string {
	return human.Plural(count, "command") + " succeeded, but the call ended before it flushed the files"
}
