package report

import (
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// diagnoseStoreErrors reports the errors that the store has returned. It suspects corruption only
// if a full store does not explain all of them.
func diagnoseStoreErrors(a *app.App, f *findings, s *statistics) {
	sum := s.calls().Sum
	failed := sum.Events[idem.EventStoreError]
	if failed == 0 {
		return
	}
	const (
		makeRoom = "Raise the program's MaxBytes or MaxRecords, shorten its retention, or free some disk space."
		examine  = "Look for the errors in the service's log, and check the file for corruption."
	)
	title := fmt.Sprintf("The store failed %s in 14 days", app.Plural(int(failed), "time"))
	given := advice{why: "Calls were rejected, or their results could not be recorded."}
	switch full := sum.Failures["full"]; {
	case full == 0:
		given.fix, given.commands = examine, []string{a.Hint("check")}
	case full < failed:
		title += fmt.Sprintf(", %s because it or its disk was full", app.Plural(int(full), "time"))
		given.fix, given.commands = makeRoom+" "+examine, []string{a.Hint("stats"), a.Hint("check")}
	default:
		title += " because it was full: it reached MaxBytes, MaxRecords or the end of its disk space"
		given.fix, given.commands = makeRoom, []string{a.Hint("stats")}
		given = s.withBacklog(a, given)
	}
	f.add(severityWarning, "store-errors", title, given)
}
