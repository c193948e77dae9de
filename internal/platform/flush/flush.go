// Package flush makes the files that commands have written durable, by flushing the file systems
// that hold them. The function of a batch counts as a command.
package flush

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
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

	waiting  atomic.Int64 // the callers of FlushAmong
	hurried  atomic.Bool
	wake     chan struct{} // tells gather that one of those has changed
	pauseEnd time.Time     // belongs to the holder of turn
}

// NewGroup returns a Group, which must be closed. It does not access the directories.
func NewGroup(dirs []string) *Group { return newGroup(dirs, openVolume) }

func newGroup(dirs []string, open func(dir string) (volume, error)) *Group {
	g := &Group{dirs: dirs, turn: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	g.open = sync.OnceValue(func() error {
		for _, dir := range dirs {
			v, err := open(dir)
			if err != nil {
				return err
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
	if g.Needed(wrote) {
		g.FlushAmong(1)
	}
}

// FlushAmong is Flush for a caller that has written, and can wait for others to share the flush. That
// begins when it has the given number of callers, when the pause after the previous one has passed,
// or after Hurry.
func (g *Group) FlushAmong(callers int64) {
	earlier := g.begun.Load()
	g.waiting.Add(1)
	g.wakeUp()
	g.turn <- struct{}{}
	defer func() {
		g.waiting.Add(-1)
		<-g.turn
	}()
	if g.begun.Load() > earlier || g.Err() != nil {
		return
	}
	g.gather(callers)
	g.begun.Add(1)
	defer func(began time.Time) { g.pauseEnd = time.Now().Add(min(pauseFactor*time.Since(began), longestPause)) }(time.Now())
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

// A flush delays every other sync on its disk, including those of the store. Without a pause, slow
// flushes would follow each other, and leave a batch no time to run.
const (
	pauseFactor  = 8 // times the duration of the previous flush
	longestPause = 10 * time.Second
)

// gather waits until a flush may begin. The caller has the turn.
func (g *Group) gather(callers int64) {
	pause := time.NewTimer(time.Until(g.pauseEnd))
	defer pause.Stop()
	for g.waiting.Load() < callers && !g.hurried.Load() {
		select {
		case <-g.wake:
		case <-pause.C:
			return
		}
	}
}

// Hurry keeps all flushes from waiting for further callers.
func (g *Group) Hurry() {
	g.hurried.Store(true)
	g.wakeUp()
}

func (g *Group) wakeUp() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// Needed reports whether Flush has anything to do.
func (g *Group) Needed(wrote bool) bool { return len(g.dirs) > 0 && (wrote || !g.byDefault) }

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
