package each

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
)

// quickInputBytes is the size up to which the inputs of a finished item are compared without taking one of the --jobs.
const quickInputBytes = 1 << 20

// content is what an item is made of: its arguments or the values of its row, and its --input files.
type content struct {
	parts    idem.Parts
	vanished error // names an input that does not exist, for which parts has no entry
}

// size is about how much memory the content takes.
func (c content) size() (n int) {
	for _, part := range c.parts {
		n += len(part.Name) + len(part.Data)
	}
	return n
}

// missingInputError keeps an item from running because an input does not exist.
type missingInputError struct{ error }

// commonInputs hashes once per call each --input that is the same for all items.
type commonInputs struct {
	once  sync.Once
	parts map[string]func() (idem.Part, error)
}

// hasContent reports whether an item can change while its key stays the same.
func (f *finder) hasContent(it item) bool { return len(it.columns) > 0 || len(f.flags.Inputs) > 0 }

// contentOf reads the inputs of an item. A line has the fingerprint that run gives the same command, so that run replays it.
func (f *finder) contentOf(it item) (c content, err error) {
	if len(it.columns) > 0 {
		c.parts = rowInput(it)
	} else {
		c.parts = job.ArgvInput(f.list.command.expand(it, 0))
	}
	for _, path := range job.SortedSet(f.list.inputs(it)) {
		switch part, err := f.inputPart(path); {
		case errors.Is(err, fs.ErrNotExist):
			c.vanished = &missingInputError{err}
		case err != nil:
			return c, err
		default:
			c.parts = append(c.parts, part)
		}
	}
	return c, nil
}

// rowInput is the input of a row. Its arguments are left empty, so that it depends on neither the command nor the row's position;
// the part still identifies the record as that of a command.
func rowInput(it item) idem.Parts { return append(job.ArgvInput(nil), it.columns...) }

func (f *finder) inputPart(path string) (idem.Part, error) {
	read := func(path string) (idem.Part, error) {
		if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() { // reading might block, or consume the list
			return idem.Part{}, fmt.Errorf("input: %s is not a regular file or a directory", path)
		}
		return job.InputPart(f.app, path)
	}
	f.common.once.Do(func() {
		f.common.parts = map[string]func() (idem.Part, error){}
		for _, literal := range f.flags.Inputs {
			f.common.parts[literal] = sync.OnceValues(func() (idem.Part, error) { return read(literal) })
		}
	})
	if common, ok := f.common.parts[path]; ok {
		return common()
	}
	return read(path)
}

// slowToCompare reports whether rec has all parts of an item, and reading its inputs would hold up the items behind it.
func (f *finder) slowToCompare(it item, rec *idem.Record) bool {
	if (content{parts: it.columns}).unknownTo(rec) {
		return false
	}
	var size int64
	recorded := rec.Fingerprint.Names()
	for _, path := range f.list.inputs(it) {
		if !slices.Contains(recorded, job.InputName(path)) {
			return false
		}
		if info, err := os.Stat(path); err == nil && !slices.Contains(f.flags.Inputs, path) {
			if size += info.Size(); info.IsDir() {
				size += quickInputBytes
			}
		}
	}
	return size >= quickInputBytes
}

// uncompared reports whether a part may differ between the content and a record. The arguments are a matter of the scope's command.
// A part that only one side has is not a change: the command uses other columns or inputs now, or an input was moved away.
func (c content) uncompared(rec idem.Record, part string) bool {
	return part == job.ArgvPart || !slices.Contains(rec.Fingerprint.Names(), part) ||
		!slices.ContainsFunc(c.parts, func(p idem.Part) bool { return p.Name == part })
}

// changes returns the parts in which the content, whose fingerprint is fp, differs from a record.
func (c content) changes(rec idem.Record, fp idem.Fingerprint) []string {
	return slices.DeleteFunc(rec.Fingerprint.Diff(fp), func(part string) bool { return c.uncompared(rec, part) })
}

// contentAction is what an item's content means for its finished record.
type contentAction int

const (
	keepContent   contentAction = iota // the record stands as it is
	adoptContent                       // the record stands, and gets the fingerprint of the content
	rerunContent                       // the record is replaced
	rejectContent                      // the item fails
)

// against applies --on-change to a finished record and the content, whose fingerprint is fp.
func (c content) against(f *job.Flags, fp idem.Fingerprint, rec *idem.Record) (_ contentAction, changes []string) {
	if matchesAnything(f, rec) {
		return keepContent, nil
	}
	changes = c.changes(*rec, fp)
	switch {
	case len(changes) == 0 && c.unknownTo(rec): // from now on, a change is noticed
		return adoptContent, nil
	case len(changes) == 0:
		return keepContent, nil
	case f.OnChange == job.RerunChange:
		return rerunContent, changes
	case f.OnChange != acceptChange:
		return rejectContent, changes
	case job.Failed(rec): // it stays a failure of the old content, so that rerun still runs the new one
		return keepContent, nil
	}
	return adoptContent, changes
}

// unknownTo reports whether the content is complete and has columns or inputs that rec lacks.
func (c content) unknownTo(rec *idem.Record) bool {
	recorded := rec.Fingerprint.Names()
	return c.vanished == nil && slices.ContainsFunc(c.parts, func(p idem.Part) bool { return p.Name != job.ArgvPart && !slices.Contains(recorded, p.Name) })
}
