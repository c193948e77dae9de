package report

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// diagnoseLost reports lost ranges.
func diagnoseLost(a *app.App, f *findings, s *statistics) {
	if s.info.Loss == "" {
		return
	}
	f.add(severityProblem, "lost-records", "Records were lost to corruption", advice{
		why: "Keys that may have been among them are rejected until their retention ends. " +
			"If it is unknown what was lost, that can be every key, including new ones, for five years. " +
			"Waiting does not help if the loss may include table rows or state machines that never expire.",
		fix:      "Check the disk, and the file for further corruption. Then wait, or accept the loss, which lets these keys run again.",
		commands: []string{a.Hint("check"), a.Hint("purge --damaged " + render.ShellQuote(s.info.Loss))},
	})
}
