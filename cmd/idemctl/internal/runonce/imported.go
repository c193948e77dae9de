package runonce

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/verdict"
)

// answersCommands reports whether rec can stand for a run of a command.
func answersCommands(rec *idem.Record) bool { return rec.Kind == runlog.Kind || rec.Imported() }

// actionOn is the verdict on a record that the store has just returned. The caller decides what --on-interrupted makes of "reject".
func actionOn(s idem.Store, rec *idem.Record) verdict.Action {
	return rec.Predict(time.Time{}, idem.Running(s, *rec), idem.RecoveryFailClosed)
}

// failed reports whether a record replays a failure.
func failed(rec *idem.Record) bool { return rec.Predict(time.Time{}, false, 0) == verdict.Fail }

// importedResult presents a finished imported key as a command that printed its value.
func importedResult(rec *idem.Record) runner.Result {
	res := runner.Result{Result: runvalue.Result{Chunks: []runvalue.Chunk{{Stream: runvalue.Stdout, Data: rec.Value}}}}
	if failed(rec) {
		res.ExitCode = 1
	}
	return res
}
