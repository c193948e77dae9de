package health

import (
	"math"
	"sync"
	"sync/atomic"
)

// callGate counts the calls that are inside of a store, so that closing it waits for them.
// Unlike a sync.RWMutex it lets no call wait: one that comes from within another, while
// somebody closes, is turned away and the outer one can end. The zero value is open.
type callGate struct {
	calls atomic.Int64 // inside; less than 0 once it is closed
	once  sync.Once
	empty chan struct{} // made by close
}

// enter reports false if the gate is closed. Otherwise leave must be called.
func (g *callGate) enter() bool {
	if g.calls.Add(1) > 0 {
		return true
	}
	g.leave()
	return false
}

func (g *callGate) leave() {
	if g.calls.Add(-1) == math.MinInt64 {
		g.once.Do(func() { close(g.empty) })
	}
}

// close lets nobody in any more and waits until all have left. It must be called once.
func (g *callGate) close() {
	g.empty = make(chan struct{}) // nobody reads it before the next line
	if g.calls.Add(math.MinInt64) == math.MinInt64 {
		return
	}
	<-g.empty
}

func (g *callGate) isClosed() bool { return g.calls.Load() < 0 }
