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
	enlarge := "Raise the program's MaxBytes or MaxRecords, or free some disk space, quota or inodes."
	if s.warns(naming.CodeSizeLimit) {
		limit, enlarge = "the largest file that a 32-bit process can map", moveStore
	}
	title := fmt.Sprintf("The store failed %s in 14 days", human.Plural(int(failed), "time"))
	given := s.makeRoom(a, "Calls were rejected, or their results could not be recorded.", enlarge)
	switch full := sum.Failures["full"]; {
	case full == 0:
		given.fix, given.commands = examine, []string{a.Hint("check")}
	case full < failed:
		title += fmt.Sprintf(", %s because it or its disk was full", human.Plural(int(full), "time"))
		given.fix, given.commands = given.fix+" "+examine, append(given.commands, a.Hint("check"))
	default:
		title += " because it was full: it reached MaxBytes, MaxRecords or " + limit
		given = s.withBacklog(a, given)
	}
	f.add(severityWarning, "store-errors", title, given)
}

const moveStore = "Move the store to a 64-bit system."

// warns reports whether the store has a warning with the given code.
func (s *statistics) warns(code string) bool {
	return slices.ContainsFunc(s.info.Warnings, func(text string) bool { return s.info.Codes[text] == code })
}

// diagnoseSizeLimit reports a file that a 32-bit process can hardly grow any further.
func diagnoseSizeLimit(a *app.App, f *findings, s *statistics) {
	if !s.warns(naming.CodeSizeLimit) {
		return
	}
	given := s.makeRoom(a, "At that size new keys are rejected, however much disk space is free.", moveStore)
	f.add(severityWarning, "limit", "The file is close to 1 GiB, the largest size that its 32-bit process can map", s.withBacklog(a, given))
}
