package run

import (
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// reportCut explains that this call lost the output of a background process. It returns the text
// of the error, or "" if the user accepts the loss.
func (r *onceRun) reportCut() string {
	var accept []string
	if !r.flags.incomplete {
		accept = append(accept, "pass --allow-incomplete")
	}
	if isFileOrPipe(r.App.Out) { // its reader would take the cut output for the whole
		accept = append(accept, "do not send standard output to a file or pipe")
	}
	if len(accept) == 0 {
		r.App.Note("idemctl: %v, which may terminate it: %s", runner.ErrCut, runner.CutAdvice)
		return ""
	}
	return r.tell("%w, which may terminate it: %s, and pass --force if it must run again now. To accept the loss of a daemon's log, %s",
		runner.ErrCut, runner.CutAdvice, strings.Join(accept, " and "))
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
