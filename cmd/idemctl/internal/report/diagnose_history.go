package report

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/human"
)

// diagnosePersistent reports the retryable keys that retries have not healed within a day.
func diagnosePersistent(a *app.App, f *findings, s *statistics) {
	keys := s.Attention.Failures.Persistent
	if keys.Count == 0 {
		return
	}
	flags := "-o wide"
	if s.filter.FailingFor.IsZero() { // a filter may not be repeated
		flags = "--failing-for 1d " + flags
	}
	seen := app.IsAre(keys.Count, "key") + " still failing after more than a day"
	f.add(severityProblem, "keeps-failing", seen+s.oldestText(keys), advice{
		why:      "Retries have not helped, so the work is not being done.",
		fix:      "Remove the cause and call the key again, or abandon its work; get prints the command for that.",
		commands: []string{s.listHint(a, flags, "retryable"), s.getHint(a, keys.Oldest.Key())},
	})
}

// diagnosePermanent reports the recent permanent failures of programs, where they are not routine.
func diagnosePermanent(a *app.App, f *findings, s *statistics) {
	keys := s.Attention.Permanent
	if keys.Count == 0 {
		return
	}
	seen := human.Plural(int(keys.Count), "key") + " failed permanently in the last 7 days"
	f.add(severityNote, "permanent-failures", seen+s.oldestText(keys), advice{
		why:      "Calls with the same input replay the failure, so the work is not being done.",
		fix:      "If the work is still needed, remove the cause and retry each key; get prints the command.",
		commands: []string{s.listHint(a, "-o wide", "failed"), s.getHint(a, keys.Oldest.Key())},
	})
}
