package report

import (
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/human"
)

// diagnoseStoreErrors reports the errors that the store has returned. It suspects corruption only
// if a full store does not explain all of them.
func diagnoseStoreErrors(a *app.App, f *findings, s *statistics) {
	sum := s.calls().Sum
	failed := sum.Events[idem.EventStoreError]
	if failed == 0 {
		return
	}
	const examine = "Look for the errors in the service's log, and check the file for corruption."
	limit := "the end of its disk space"
	makeRoom := "Raise the program's MaxBytes or MaxRecords, free some disk space, quota or inodes, " +
		"or shorten the retention, after which a duplicate runs the work again."
	if s.warns(naming.CodeSizeLimit) {
		limit, makeRoom = "the largest file that a 32-bit process can map", shrinkStore
	}
	title := fmt.Sprintf("The store failed %s in 14 days", human.Plural(int(failed), "time"))
	given := advice{why: "Calls were rejected, or their results could not be recorded."}
	switch full := sum.Failures["full"]; {
	case full == 0:
		given.fix, given.commands = examine, []string{a.Hint("check")}
	case full < failed:
		title += fmt.Sprintf(", %s because it or its disk was full", human.Plural(int(full), "time"))
		given.fix, given.commands = makeRoom+" "+examine, []string{a.Hint("stats"), a.Hint("check")}
	default:
		title += " because it was full: it reached MaxBytes, MaxRecords or " + limit
		given.fix, given.commands = makeRoom, []string{a.Hint("stats")}
		given = s.withBacklog(a, given)
	}
	f.add(severityWarning, "store-errors", title, given)
}

const shrinkStore = "Move the store to a 64-bit system, or purge records and compact the file, " +
	"or shorten the retention; a key that is purged or has expired runs again."

// warns reports whether the store has a warning with the given code.
func (s *statistics) warns(code string) bool {
	return slices.ContainsFunc(s.info.Warnings, func(text string) bool { return s.info.Codes[text] == code })
}

// diagnoseSizeLimit reports a file that a 32-bit process can hardly grow any further.
func diagnoseSizeLimit(a *app.App, f *findings, s *statistics) {
	if !s.warns(naming.CodeSizeLimit) {
		return
	}
	f.add(severityWarning, "limit", "The file is close to 1 GiB, the largest size that its 32-bit process can map", s.withBacklog(a, advice{
		why: "At that size new keys are rejected, however much disk space is free.", fix: shrinkStore,
		commands: []string{a.Hint("ls --sort size --limit 10"), a.Hint("compact")},
	}))
}
