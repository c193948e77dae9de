package run

import (
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// errCutReplay is the error of a replay. Changing the command would not repair its record.
var errCutReplay = fmt.Errorf("%w: pass --allow-incomplete to accept the record, or --force to run the command again", runner.ErrCut)

// reportCut explains that this call lost the output of a background process. It returns the text
// of the error, or "" if the user accepts the loss.
func (r *onceRun) reportCut() string {
	accept := "--allow-incomplete"
	switch {
	case isFileOrPipe(r.App.Out): // its reader would take the cut output for the whole
		accept = "--allow-incomplete and do not send standard output to a file or pipe"
	case r.flags.incomplete:
		r.App.Note("idemctl: %v", runner.ErrCut)
		return ""
	}
	return r.tell("%w: %s, and pass --force if it must run again now. If the output is only a daemon's log, pass %s",
		runner.ErrCut, runner.CutAdvice, accept)
}

// isFileOrPipe also reports true for a writer that it cannot examine.
func isFileOrPipe(out io.Writer) bool {
	f, ok := out.(*os.File)
	if !ok {
		return true
	}
	info, err := f.Stat()
	return err != nil || info.Mode().IsRegular() || info.Mode()&fs.ModeNamedPipe != 0
}
