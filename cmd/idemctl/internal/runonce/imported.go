package runonce

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/imported"
	"github.com/idembolt/idem/internal/runvalue"
)

// answersCommands reports whether rec can stand for a run of a command.
func answersCommands(rec *idem.Record) bool { return rec.Kind == runlog.Kind || rec.Imported() }

// answerOf returns the state and error with which the guard answers from rec.
func answerOf(rec *idem.Record) (state idem.State, reason string) {
	if rec.State == idem.Completed && rec.Imported() {
		if failure := imported.Failure(rec.Note); failure != "" {
			return idem.Failed, failure
		}
	}
	return rec.State, rec.Error
}

// stateOf is the state of answerOf.
func stateOf(rec *idem.Record) idem.State {
	state, _ := answerOf(rec)
	return state
}

// importedResult presents a finished imported key as a command that printed its value.
func importedResult(rec *idem.Record) runner.Result {
	res := runner.Result{Result: runvalue.Result{Chunks: []runvalue.Chunk{{Stream: runvalue.Stdout, Data: rec.Value}}}}
	if stateOf(rec) == idem.Failed {
		res.ExitCode = 1
	}
	return res
}
