// Package flush makes the files that commands have written durable, by flushing the file systems that hold them.
package flush

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
)

// Error reports a failed flush. Any file that was written since Open may be lost, even if it can still be read.
type Error struct {
	Dir string // of --sync; "" for the working directory
	Err error
}

func (e *Error) Error() string {
	if e.Dir == "" {
		return fmt.Sprintf("the flush of the working directory's file system failed: %v", e.Err)
	}
	return fmt.Sprintf("--sync %s failed: %v", e.Dir, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// volume is a file system, opened through one of its directories.
type volume interface {
	Flush() error
	Close() error
}

// Group flushes the file systems of some directories for concurrent commands. A Group without directories does nothing.
//
// The kernel reports a write error once to each descriptor that was open at the time, and does not name the file. A Group
// therefore opens its directories before the first command, and one failure stands for all later flushes.
type Group struct {
	dirs      []string
	open      func() error
	volumes   []volume // of dirs
	byDefault bool     // the user has named no directory

	turn    chan struct{} // held during a flush; unlike a mutex, it serves callers in order
	begun   atomic.Uint64 // the number of flushes
	failure atomic.Pointer[Error]
}

// NewGroup returns a Group, which must be closed. It does not access the directories.
func NewGroup(dirs []string) *Group { return newGroup(dirs, openVolume) }

func newGroup(dirs []string, open func(dir string) (volume, error)) *Group {
	g := &Group{dirs: dirs, turn: make(chan struct{}, 1)}
	g.open = sync.OnceValue(func() error {
		for _, dir := range dirs {
			v, err := open(dir)
			if err != nil {
				return fmt.Errorf("--sync: %w", err)
			}
			g.volumes = append(g.volumes, v)
		}
		return nil
	})
	return g
}

// Open must succeed before a command starts. Its first call opens the directories. It fails after a failed flush.
func (g *Group) Open() error { return cmp.Or(g.open(), g.Err()) }

// Flush waits for a flush that began after the call, and may share it with other callers. Err then reports the result.
// wrote is whether the command is known to have written. A named directory is flushed regardless,
// because the kernel counts no rename, no removal and no write of another process.
func (g *Group) Flush(wrote bool) {
	if len(g.dirs) == 0 || g.byDefault && !wrote {
		return
	}
	earlier := g.begun.Load()
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	if g.begun.Load() > earlier || g.Err() != nil {
		return
	}
	g.begun.Add(1)
	for i, v := range g.volumes {
		if err := v.Flush(); err != nil {
			failure := &Error{Err: err}
			if !g.byDefault {
				failure.Dir = g.dirs[i]
			}
			g.failure.Store(failure)
			return
		}
	}
}

// Err returns an *Error if any flush has failed.
func (g *Group) Err() error {
	if failure := g.failure.Load(); failure != nil {
		return failure
	}
	return nil
}

// Close releases the directories after the last command has ended.
func (g *Group) Close() {
	for _, v := range g.volumes {
		_ = v.Close() // nothing was written through it
	}
}
