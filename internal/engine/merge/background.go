package merge

import (
	"errors"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
)

// readPause is how long until the next look whether the file is still copied or checked.
const readPause = 20 * time.Millisecond

// compactor merges and routes runs in the background.
type compactor struct {
	m      *Merger
	signal chan struct{}
	quit   chan struct{}
	stop   sync.Once
	done   sync.WaitGroup

	job    Job     // under way, or nil
	router *router // nil until routeAfter
}

// Start merges in the background until Stop. Neither may overlap with another call.
func (m *Merger) Start() {
	m.background = &compactor{m: m, signal: make(chan struct{}, 1), quit: make(chan struct{})}
	m.background.done.Go(m.background.run)
}

// Wake has the background look for something to do.
func (m *Merger) Wake() {
	if m.background == nil {
		return
	}
	select {
	case m.background.signal <- struct{}{}:
	default: // it will
	}
}

// Stop ends the background within one step. A flush may still be running.
func (m *Merger) Stop() {
	if c := m.background; c != nil {
		c.stop.Do(func() { close(c.quit) })
		c.done.Wait()
	}
}

func (c *compactor) run() {
	if c.m.w.Health.ReadError(c.m.w.LearnTree(format.MostTreeKeys)) != nil {
		return // of damage, reads and Check tell
	}
	route := time.NewTimer(routeAfter)
	defer route.Stop()
	stuck := time.Duration(0) // for how long there has been no space
	for c.letRead() {
		began := time.Now()
		worked, err := c.step()
		if boltfile.IsLocal(err) { // a repair did not help; it may after the next flush
			worked, err, c.job = false, nil, nil
		}
		if err != nil && !errors.Is(err, boltfile.ErrNoSpace) {
			return // after an unknown outcome nobody writes any more
		}
		pause := time.Since(began) // leave the disk to others for as long as it was taken from them
		if err == nil {
			stuck = 0
		}
		switch {
		case err != nil:
			pause = min(max(Retry, stuck/2), time.Minute)
			stuck += pause
		case !worked:
			select {
			case <-c.signal:
				continue
			case <-route.C:
				c.router = &router{m: c.m}
				continue
			case <-c.quit:
				return
			}
		case len(c.m.w.Current().Runs) > crowdedRuns:
			pause = 0
		}
		select {
		case <-time.After(pause):
		case <-route.C:
			c.router = &router{m: c.m}
		case <-c.quit:
			return
		}
	}
}

// letRead waits while somebody copies or checks the file: the pages that merging frees cannot be used again before that has ended, and
// the file would grow. It reports false when the compactor is to end.
func (c *compactor) letRead() bool {
	for c.m.w.File.IsKept() && len(c.m.w.Current().Runs) <= crowdedRuns {
		select {
		case <-time.After(readPause):
		case <-c.quit:
			return false
		}
	}
	return true
}

// step makes the next step of what there is to do, and reports whether there was anything.
func (c *compactor) step() (worked bool, err error) {
	if c.router != nil {
		if worked, err = c.router.step(); err != nil && !boltfile.IsLocal(err) {
			return false, c.m.w.Health.ReadError(err)
		}
	}
	merged, err := c.merge()
	return worked || merged, err
}

// merge makes the next step of merging, and reports whether there was one.
func (c *compactor) merge() (worked bool, err error) {
	if !c.m.merging.TryRLock() {
		return false, nil
	}
	defer c.m.merging.RUnlock()
	if c.job == nil {
		c.job = c.m.Pick(Lazy)
	}
	if c.job == nil {
		return false, nil
	}
	more, err := c.m.Step(c.job)
	err = c.m.w.Health.ReadError(err)
	if !more && err == nil || boltfile.NoSpace(err) { // another job may release space
		c.job = nil
	}
	return true, err
}
