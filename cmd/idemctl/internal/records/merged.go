package records

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// WarnMerged warns after output that was recorded as one stream has been replayed into separate ones. It ignores --quiet,
// because a program that parses standard output also gets what the command wrote to standard error.
func WarnMerged(a *app.App, res *runner.Result) {
	if res.Merged && res.OutputBytes() > 0 && !runner.SameOutput(a.Out, a.Err) {
		a.Warn("the run wrote both streams to one terminal or file, as with 2>&1, so both were replayed on standard output")
	}
}
