package live

import (
	"maps"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
)

// journal is what has been read of the holder's journal.
type journal struct {
	tail     wal.Tail
	segments map[uint64]*view.Segment // by generation
}

func newJournal() *journal { return &journal{segments: make(map[uint64]*view.Segment)} }

// follow reads the batches that a commit lacks. The result counts only if that commit is still the newest afterwards.
func (j *journal) follow(path string, found *format.Stored, counter format.Counter) error {
	if !found.HasLog { // a journal receives its first batch after a commit has announced it
		j.tail = wal.Tail{}
		clear(j.segments)
		return nil
	}
	flushed := found.State.Flushed
	maps.DeleteFunc(j.segments, func(generation uint64, _ *view.Segment) bool { return generation <= flushed })
	return j.tail.Follow(path+found.LogSuffix, found.About.ID, flushed, func() { clear(j.segments) }, func(generation uint64, b wal.Batch) error {
		_, _, err := j.segment(generation).Follow(b, counter)
		return err
	})
}

func (j *journal) segment(generation uint64) *view.Segment {
	if j.segments[generation] == nil {
		j.segments[generation] = view.NewSegment()
	}
	return j.segments[generation]
}

// levels returns the segments above a flushed generation. frozen may be nil.
func (j *journal) levels(flushed uint64) (active, frozen *view.Segment) {
	if newer := j.segments[flushed+2]; newer != nil {
		return newer, j.segment(flushed + 1)
	}
	return j.segment(flushed + 1), nil
}

// newest returns the state of the last change, in the file or in the journal.
func (j *journal) newest(file format.State) format.State {
	for _, s := range j.segments {
		if last := s.Last.Load(); last != nil {
			file.Follow(*last)
		}
	}
	return file
}
