package runlog

import (
	"encoding/json"
	"fmt"

	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/result"
)

// Describe returns what the record of a run, or of a part of its output, says. It returns nil for others, and for a run that
// has not ended.
func Describe(f *shown.Found) *kinds.Detail {
	var d kinds.Detail
	switch {
	case !kinds.Describable(f):
		return nil
	case f.Kind == OutputKind:
		d.AddPart(f, "Output", "the output of a run")
		return &d
	case f.Kind != Kind || f.Value == nil:
		return nil
	}
	var r result.Command
	if err := json.Unmarshal(f.Value, &r); err != nil || r.StartedAt.IsZero() {
		if f.Resume { // the command could not be started
			return nil
		}
		d = kinds.Unreadable("a run")
		return &d
	}
	chunks, size := 0, kinds.Bytes(r.KeptBytes())
	if r.Stored != nil {
		chunks = r.Stored.Records
	}
	d.Brief = fmt.Sprintf("exit %d", r.ExitCode)
	d.Members = map[string]any{"exit_code": r.ExitCode, "output_bytes": size, "output_not_kept": r.Missing(), "chunks": chunks}
	d.Add("Exit code", "%d", r.ExitCode)
	if r.FailedCalls > 0 {
		d.Members["failed_calls"] = r.FailedCalls
		d.Add("Failed calls", "%d", r.FailedCalls)
	}
	if r.InputChanged {
		d.Members["input_changed"] = true
		d.Add("Input", "changed while the command ran")
	}
	switch {
	case r.Cut:
		d.Add("Output", "%v, and the rest was cut", size)
	case r.Missing() > 0:
		d.Add("Output", "%v, and %v that were not kept", size, kinds.Bytes(r.Missing()))
	default:
		d.Add("Output", "%v", size)
	}
	return &d
}
