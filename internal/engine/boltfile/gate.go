package boltfile

import (
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/platform/dirty"
)

// gate keeps callers away from bbolt's locks once they are lost. bbolt reads the header under a mutex to begin a read transaction, and
// never unlocks it if the header is gone. Every later attempt to begin, end or commit a transaction, or to close, would wait forever.
//
// Calls that need the mutex therefore pass the gate one at a time, and the one that faults shuts it for good. The two calls that cannot
// wait their turn are detached instead.
type gate struct {
	turn sync.Mutex
	// draining is held during the calls that may wait for all readers to end: a commit, which may move the memory map, and closing.
	draining sync.RWMutex
	shut     chan struct{}
	cause    error // set before shut is closed
}

func newGate() *gate { return &gate{shut: make(chan struct{})} }

// err returns the fault that has shut the gate, or nil.
func (g *gate) err() error {
	select {
	case <-g.shut:
		return g.cause
	default:
		return nil
	}
}

// pass runs call in its turn, unless the gate is shut.
func (g *gate) pass(call func() error) error {
	g.turn.Lock()
	defer g.turn.Unlock()
	if g.cause != nil {
		return g.cause
	}
	return call()
}

// begin starts a transaction. A fault shuts the gate.
func (g *gate) begin(db *bolt.DB, writable bool) (tx *bolt.Tx, err error) {
	err = g.pass(func() error {
		err := Guard(func() (err error) {
			tx, err = db.Begin(writable)
			return err
		})
		if IsFault(err) {
			g.cause = err
			close(g.shut)
		}
		return err
	})
	return tx, err
}

// endRead ends a read transaction, or abandons it if the gate is shut.
func (g *gate) endRead(tx *bolt.Tx) {
	if !g.turn.TryLock() {
		if !g.draining.TryRLock() { // the call whose turn it is may be waiting for tx to end
			_ = g.detach(tx.Rollback)
			return
		}
		defer g.draining.RUnlock()
		g.turn.Lock()
	}
	defer g.turn.Unlock()
	if g.cause == nil {
		_ = tx.Rollback() // fails only if tx has ended
	}
}

// commit commits and ends a write transaction. It takes no turn, because readers must not wait for its syncs.
func (g *gate) commit(tx *bolt.Tx) error {
	g.draining.Lock()
	defer g.draining.Unlock()
	return g.detach(func() error {
		defer dirty.Exclude()()
		defer func() { _ = tx.Rollback() }() // for a panic; otherwise tx has ended
		return tx.Commit()
	})
}

// close closes db when its readers have ended, unless the gate is shut. No write transaction may be open.
func (g *gate) close(db *bolt.DB) error {
	g.draining.Lock()
	defer g.draining.Unlock()
	return g.pass(func() error { return Guard(db.Close) })
}

// detach runs call in a goroutine and waits until it returns or the gate is shut. In that case the goroutine may stay blocked forever.
// A commit that has not written its header by then never will, because that needs the lost mutex.
func (g *gate) detach(call func() error) error {
	if err := g.err(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- Guard(call) }()
	select {
	case err := <-done:
		return err
	case <-g.shut:
		return g.cause
	}
}
