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
	"github.com/idembolt/idem/internal/private"
)

// quickInputBytes is the size up to which the inputs of a finished item are compared without taking one of the --jobs.
const quickInputBytes = 1 << 20

// content is what an item is made of: its arguments or the values of its row, and its --input files.
type content struct {
	parts    idem.Parts
	inputs   []job.Input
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

// commonInputs hashes each --input that is the same for all items once, and again if it changes.
type commonInputs struct {
	mu   sync.Mutex
	read map[string]commonInput
}

type commonInput struct {
	input job.Input
	err   error
	file  fs.FileInfo // from before the read; nil if there was none
}

// outdated reports whether the path now leads to a regular file other than the one that was read.
func (c commonInput) outdated(now fs.FileInfo) bool {
	return now != nil && now.Mode().IsRegular() &&
		(c.file == nil || now.Size() != c.file.Size() || !now.ModTime().Equal(c.file.ModTime()))
}

// get calls read for the first item that needs the path in its present state. Only that item learns
// of the file, so that a new modification time does not rewrite every record.
func (c *commonInputs) get(path string, read func() (job.Input, error)) (job.Input, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	file, _ := os.Stat(path) // read reports an error
	if known, ok := c.read[path]; ok && !known.outdated(file) {
		known.input.Learned = false
		return known.input, known.err
	}
	if c.read == nil {
		c.read = map[string]commonInput{}
	}
	in, err := read()
	c.read[path] = commonInput{input: in, err: err, file: file}
	return in, err
}

// hasContent reports whether an item can change while its key stays the same.
func (f *finder) hasContent(it item) bool { return len(it.columns) > 0 || len(f.flags.Inputs) > 0 }

// contentOf reads the inputs of an item. A line has the fingerprint that run gives the same command, so that run replays it.
func (f *finder) contentOf(it item) (content, error) { return f.contentSince(it, &idem.Record{}) }

// contentSince is contentOf, but does not read the files that are as rec remembers them.
func (f *finder) contentSince(it item, rec *idem.Record) (c content, err error) {
	memory := f.recall(rec)
	if len(it.columns) > 0 {
		c.parts = rowInput(it)
	} else {
		c.parts = job.ArgvInput(f.list.command.expand(it, 0))
	}
	for _, path := range job.SortedSet(f.list.inputs(it)) {
		switch in, err := f.readInput(path, memory); {
		case errors.Is(err, fs.ErrNotExist):
			c.vanished = &missingInputError{err}
		case err != nil:
			return c, err
		default:
			c.parts, c.inputs = append(c.parts, in.Part()), append(c.inputs, in)
		}
	}
	return c, nil
}

// rowInput is the input of a row. Its arguments are left empty, so that it depends on neither the command nor the row's position;
// the part still identifies the record as that of a command.
func rowInput(it item) idem.Parts { return append(job.ArgvInput(nil), it.columns...) }

func (f *finder) readInput(path string, memory job.InputMemory) (job.Input, error) {
	read := func() (job.Input, error) {
		if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() { // reading might block, or consume the list
			return job.Input{}, fmt.Errorf("input: %s is not a regular file or a directory", path)
		}
		return memory.Read(f.app, path)
	}
	if slices.Contains(f.flags.Inputs, path) {
		return f.common.get(path, read)
	}
	return read()
}

// recall returns what a record, which may be the zero one, remembers of its inputs.
func (f *finder) recall(rec *idem.Record) job.InputMemory {
	if rec.Version == 0 || len(f.flags.Inputs) == 0 {
		return job.InputMemory{}
	}
	return job.RecallInputs(f.store.Secret(), rec)
}

// remember spares later calls the reading of the content's files, if rec is finished.
func (f *finder) remember(rec idem.Record, c content) {
	if !f.flags.dryRun {
		job.RememberInputs(f.ctx, f.store, rec, c.inputs, f.flags.Amend)
	}
}

// slowToCompare reports whether rec has all parts of an item, and reading its inputs would hold up the items behind it.
func (f *finder) slowToCompare(it item, rec *idem.Record) bool {
	if len(f.flags.Inputs) == 0 || (content{parts: it.columns}).unknownTo(rec) {
		return false
	}
	var size int64
	recorded, memory := rec.Fingerprint.Names(), f.recall(rec)
	for _, path := range f.list.inputs(it) {
		if !slices.Contains(recorded, job.InputName(path)) {
			return false
		}
		if info, err := os.Stat(path); err == nil && !slices.Contains(f.flags.Inputs, path) && !memory.Knows(path) {
			if size += info.Size(); info.IsDir() {
				size += quickInputBytes
			}
		}
	}
	return size >= quickInputBytes
}

// comparison returns the rules by which the guard compares the content with a record. One without a
// fingerprint has no part that could differ.
func (c content) comparison() private.Rules {
	return private.Rules{
		Uncompared: (&comparedParts{parts: c.parts}).excludes,
		Matches:    func(rec idem.Record, _ func(idem.Parts) bool) bool { return rec.Fingerprint.IsZero() },
	}
}

// comparedParts finds the parts by which an item is compared with its record. The guard asks about
// one part at a time, so it keeps the answer for the latest version of the record.
type comparedParts struct {
	parts   idem.Parts
	version uint64
	names   map[string]bool // nil before the first question
}

// excludes reports whether a part may differ between the item and a record. The arguments are a
// matter of the scope's command. A part that only one side has is not a change: the command uses
// other columns or inputs now, or an input was moved away.
func (c *comparedParts) excludes(rec idem.Record, part string) bool {
	if c.names == nil || c.version != rec.Version {
		c.version, c.names = rec.Version, make(map[string]bool, len(c.parts))
		recorded := rec.Fingerprint.Names()
		for _, p := range c.parts {
			_, shared := slices.BinarySearch(recorded, p.Name)
			c.names[p.Name] = shared && p.Name != job.ArgvPart
		}
	}
	return !c.names[part]
}

// owesRerun reports whether an input changed during the run that rec has completed, and the item
// can run again. One whose input has since been moved away stays done.
func (c content) owesRerun(f *job.Flags, rec *idem.Record) bool {
	return c.vanished == nil && f.OwesRerun(rec)
}

// unknownTo reports whether the content is complete and has columns or inputs that rec lacks.
func (c content) unknownTo(rec *idem.Record) bool {
	recorded := rec.Fingerprint.Names()
	return c.vanished == nil && slices.ContainsFunc(c.parts, func(p idem.Part) bool { return p.Name != job.ArgvPart && !slices.Contains(recorded, p.Name) })
}
