package run

import (
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// inputChanged reports a command that succeeded in this call while an --input file changed.
func (r *onceRun) inputChanged(res runner.Result, rec *idem.Record) runOutcome {
	r.unwritten(res.Unwritten)
	o := runOutcome{Outcome: outcomeInterrupted, ExitCode: app.ExitRunFailure, CommandExitCode: &res.ExitCode}
	o.Error = r.tell("%s is interrupted: %s", r.Key, summary.PublicError(rec))
	r.settleHelp(nil, false)
	_, _ = fmt.Fprintln(r.App.Err, "Try: "+job.OwnInputAdvice)
	return o
}
