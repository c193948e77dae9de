package batch

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/platform/flush"
)

// Sync flushes the file systems of dirs before each success or step is recorded, as idemctl each
// --sync does, so that a power cut cannot leave an item completed and its files empty. Concurrent
// successes share a flush. If one fails, its items are interrupted and the batch stops. Sync
// requires Linux and existing directories, and cannot be combined with NoSync.
//
// By default, a batch on Linux flushes the file system of the working directory, and only if the
// process, or a child that it has waited for, has written to a file other than a store's. Use Sync
// if the function writes to another file system, only renames or removes files, or lets a server
// write them. Also use it to append to a file that another process writes, or that was written and
// closed just before the batch: Linux does not count a write to a page that is already dirty.
func Sync(dirs ...string) Option {
	dirs = slices.Clone(dirs)
	return func(s *settings) { s.syncDirs, s.syncNamed = dirs, true }
}

// NoSync records successes without a flush, as idemctl each --no-sync does, so a power cut can lose
// the files of a completed item. Use it if the function syncs its own files, or if the program
// writes only a log: a flush also waits for what other programs have written to that file system.
func NoSync() Option { return func(s *settings) { s.noSync = true } }

type syncSettings struct {
	syncDirs          []string
	syncNamed, noSync bool
}

// files makes what the functions of a batch have written durable.
type files struct {
	group   *flush.Group
	watch   *dirty.Watch // nil if the group decides alone
	flushed atomic.Int64 // a dirty.Count from before the batch, or before a flush that has ended
}

// openFiles must precede the first claim, because only an open directory learns of write errors.
// The result must be closed.
func (s *syncSettings) openFiles() (*files, error) {
	switch {
	case s.syncNamed && s.noSync:
		return nil, fmt.Errorf("%w: Sync cannot be combined with NoSync", idem.ErrInvalidInput)
	case s.syncNamed && !flush.Supported:
		return nil, fmt.Errorf("%w: Sync requires Linux: let the function sync its own files", idem.ErrInvalidInput)
	case s.syncNamed && (len(s.syncDirs) == 0 || slices.Contains(s.syncDirs, "")):
		return nil, fmt.Errorf("%w: Sync needs a directory", idem.ErrInvalidInput)
	}
	f := &files{group: flush.NewGroup(s.syncDirs)}
	if flush.Supported && !s.syncNamed && !s.noSync {
		f.group, f.watch = flush.NewDefault(), dirty.NewWatch()
		f.flushed.Store(int64(f.watch.Count(dirty.Unknown)))
	}
	if err := f.group.Open(); err != nil {
		f.close()
		return nil, fmt.Errorf("%w: Sync: %w", idem.ErrInvalidInput, err)
	}
	return f, nil
}

// mark must precede a function, and returns the argument of its flush.
//
// A flush that runs alongside the function does not count for it, because the function may go on to
// rename the file. Nor does the mark include writes that still await a flush, because the function
// may append to their page without being charged.
func (f *files) mark() dirty.Count { return dirty.Count(f.flushed.Load()) }

// flush follows a function that has succeeded. After an error its files may be lost, and every
// later call fails too.
func (f *files) flush(mark dirty.Count) error {
	now := dirty.Unknown
	if f.watch != nil {
		now = f.watch.Count(mark)
	}
	if now != mark || now == dirty.Unknown {
		f.group.Flush(true)
		f.flushed.Store(int64(now)) // overwriting a later count only costs a flush
	}
	if lost, ok := errors.AsType[*flush.Error](f.group.Err()); ok { // whose text names a flag
		return fmt.Errorf("files may be lost: flush the file system of %s: %w",
			cmp.Or(lost.Dir, "the working directory"), lost.Err)
	}
	return nil
}

// close follows the last flush.
func (f *files) close() {
	f.group.Close()
	if f.watch != nil {
		f.watch.Close()
	}
}
