package runonce

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/runvalue"
)

// answersCommands reports whether rec can stand for a run of a command.
func answersCommands(rec *idem.Record) bool { return rec.Kind == runlog.Kind || rec.Imported() }

// importedResult presents a finished imported key as a command that printed its value.
func importedResult(rec *idem.Record) runner.Result {
	res := runner.Result{Result: runvalue.Result{Chunks: []runvalue.Chunk{{Stream: runvalue.Stdout, Data: rec.Value}}}}
	if rec.State == idem.Failed {
		res.ExitCode = 1
	}
	return res
}
