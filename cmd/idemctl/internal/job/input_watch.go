package job

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/result"
)

// ErrInputChanged is matched by the error of a command that succeeded while an --input file
// changed. The command may have read only a part of the file, so its key is interrupted.
var ErrInputChanged = errors.New("an input changed while the command ran")

// OwnInputAdvice is the hint that goes with ErrInputChanged.
const OwnInputAdvice = "no --input for a file that the command itself writes to"

// watchedFile is an --input file as it was when its command started.
type watchedFile struct {
	Input

	before fs.FileInfo
}

// watchFiles returns the inputs that are regular files.
func watchFiles(inputs []Input) (files []watchedFile) {
	for _, in := range inputs {
		if info, err := os.Stat(in.Path); err == nil && info.Mode().IsRegular() {
			files = append(files, watchedFile{Input: in, before: info})
		}
	}
	return files
}

// changed reports whether the path leads to a file of another size or modification time.
func (f watchedFile) changed() bool {
	now, err := os.Stat(f.Path)
	return err == nil && now.Mode().IsRegular() &&
		(now.Size() != f.before.Size() || !now.ModTime().Equal(f.before.ModTime()))
}

func (f watchedFile) hasSameContent() bool {
	sum, _, err := fileSum(f.Path)
	return err == nil && bytes.Equal(sum, f.sum)
}

// checkInputs judges a command that has succeeded by its --input files.
//
// A formatter rewrites its input on every run. So that it comes to rest under --on-change rerun,
// the run that follows a change is done if it leaves the content as it was.
func (r *Call) checkInputs(res *runner.Result) error {
	i := slices.IndexFunc(r.watched, func(f watchedFile) bool {
		return f.changed() && (!r.followsChange || !f.hasSameContent())
	})
	switch {
	case i < 0:
		return nil
	case r.Flags.OnChange == RerunChange:
		res.InputChanged = true
		return nil
	}
	why := fmt.Sprintf("succeeded, but its --input %s changed while it ran", r.watched[i].Path)
	return &runner.CutShortError{Why: why, Cause: ErrInputChanged}
}

// OwesRerun reports whether the flags make a call run again what rec has completed, because an
// input changed during that run.
func (f *Flags) OwesRerun(rec *idem.Record) bool {
	if f.OnChange != RerunChange || len(f.Inputs) == 0 || rec.State != idem.Completed {
		return false
	}
	res, ok := result.OfCommand(rec)
	return ok && res.InputChanged
}
