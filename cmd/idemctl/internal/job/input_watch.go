package job

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
)

const (
	// SomeInput stands for the file in messages, because the mark of a change does not name it.
	SomeInput = "an --input"
	// ChangedWhileRunning describes a success that is marked as changed.
	ChangedWhileRunning = "the command succeeded, but " + SomeInput + " changed while it ran, so it may have read only a part of the file"
	// ChangeAdvice lists the ways on from a success whose input has changed.
	ChangeAdvice = "--on-change rerun to run it again, or --on-change accept to keep it done"
)

// watchedFile is an --input file as it was when its command started.
type watchedFile struct {
	Input

	before fs.FileInfo
	// outdated means that the content changed before the command started, as while the call waited.
	outdated bool
}

// watchFiles returns the inputs that are regular files.
func watchFiles(inputs []Input) (files []watchedFile) {
	for _, in := range inputs {
		if info, err := os.Stat(in.Path); err == nil && info.Mode().IsRegular() {
			f := watchedFile{Input: in, before: info}
			f.outdated = in.summed != nil && differ(in.summed, info) && !f.hasSameContent()
			files = append(files, f)
		}
	}
	return files
}

// changed reports whether the path leads to a file of another size or modification time.
func (f watchedFile) changed() bool {
	now, err := os.Stat(f.Path)
	return err == nil && now.Mode().IsRegular() && differ(f.before, now)
}

func differ(a, b fs.FileInfo) bool { return a.Size() != b.Size() || !a.ModTime().Equal(b.ModTime()) }

func (f watchedFile) hasSameContent() bool {
	sum, _, err := fileSum(f.Path)
	return err == nil && bytes.Equal(sum, f.sum)
}

// inputChanged reports whether an --input file has changed since the call read it.
//
// A formatter rewrites its input on every run. So that it comes to rest under --on-change rerun,
// the run that follows a change is done if it leaves the content as it was.
func (r *Call) inputChanged() bool {
	return slices.ContainsFunc(r.watched, func(f watchedFile) bool {
		return f.outdated || f.changed() && (!r.followsChange || !f.hasSameContent())
	})
}

// MarkedChanged reports whether the call compares inputs, and one changed during the run that rec
// has completed.
func (f *Flags) MarkedChanged(rec *idem.Record) bool {
	if len(f.Inputs) == 0 || rec.State != idem.Completed {
		return false
	}
	res, ok := result.OfCommand(rec)
	return ok && res.InputChanged
}

// OwesRerun reports whether the flags make a call run again what rec has completed, because it is
// marked as changed.
func (f *Flags) OwesRerun(rec *idem.Record) bool {
	return f.OnChange == RerunChange && f.MarkedChanged(rec)
}

// RejectsChange reports whether the flags make a call fail at rec, because it is marked as changed.
func (f *Flags) RejectsChange(rec *idem.Record) bool {
	return f.OnChange == failChange && f.MarkedChanged(rec)
}

// Adopt gives a finished record the fingerprint of its present input. Under --on-change accept, the
// record is then no longer marked as changed.
func (f *Flags) Adopt(rec *idem.Record, fp idem.Fingerprint) {
	rec.Fingerprint = fp
	res, ok := result.OfCommand(rec)
	if !ok || !res.InputChanged || f.OnChange != AcceptChange {
		return
	}
	res.InputChanged = false
	if value, err := json.Marshal(res); err == nil {
		rec.Value = value
	}
}
