package outbox

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// DropWaiting removes a waiting event for good, so that its aggregate continues without it. Pass
// the ID and the Number that List has returned. It returns [ErrNotWaiting] if that event has since
// been published, parked or dropped.
//
// A relay may run meanwhile. It starts no further attempt for the event, but one that has begun can
// still deliver it, and the aggregate's next event waits for that attempt to end.
func (o *Outbox) DropWaiting(ctx context.Context, id string, number uint64) error {
	var run runMark
	err := o.maintain(ctx, func(tx *idem.Tx) error {
		if err := o.removeWaiting(tx, id, number); err != nil {
			return err
		}
		enc, err := tx.Bucket(o.relayBucket()).Get(keyRun)
		if unmarshal(keyRun, enc, &run) != nil {
			run = runMark{}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("drop %q: %w", id, err)
	}
	running.Lock()
	defer running.Unlock()
	if d := running.drops[runName{o.store, run.ID}]; d != nil {
		d.add(number)
	}
	return nil
}

func (o *Outbox) removeWaiting(tx *idem.Tx, id string, number uint64) error {
	key := numberKey(number)
	enc, err := tx.Bucket(o.name).Get(key)
	if err != nil {
		return err
	}
	if e, err := decodeEvent(key, enc); err != nil || e.ID != id {
		return ErrNotWaiting
	}
	state, err := o.state(tx)
	if err != nil {
		return err
	}
	state.Last = max(state.Last, number)
	state.Removed++
	state.Dropped++
	return errors.Join(
		tx.Bucket(o.name).Delete(key),
		tx.Bucket(o.attemptsBucket()).Delete(key),
		putJSON(tx.Bucket(o.relayBucket()), keyState, state),
	)
}

// runName identifies a run. A copy of the file has the same run mark, but is another store.
type runName struct {
	store *idem.BoltStore
	id    string
}

// running lets DropWaiting reach a relay, which has read events ahead and may belong to another
// Outbox value. That relay is in this process, because only one process can write to the file.
var running = struct {
	sync.Mutex
	drops map[runName]*drops
}{drops: make(map[runName]*drops)}

// drops are the numbers of the waiting events that were dropped during a run.
type drops struct {
	mu      sync.Mutex
	numbers map[uint64]bool
	added   chan struct{}
}

func newDrops() *drops {
	return &drops{numbers: make(map[uint64]bool), added: make(chan struct{}, 1)}
}

func (d *drops) add(number uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.numbers[number] = true
	select {
	case d.added <- struct{}{}:
	default:
	}
}

func (d *drops) has(number uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.numbers[number]
}

// hearDrops must be called before the run's mark is in the file.
func (s *session) hearDrops() (stop func()) {
	name := runName{s.outbox.store, s.id}
	running.Lock()
	defer running.Unlock()
	running.drops[name] = s.drops
	return func() {
		running.Lock()
		defer running.Unlock()
		delete(running.drops, name)
	}
}

// wakeDropped ends the back-off of the aggregates whose first event was dropped.
func (s *session) wakeDropped() {
	for _, a := range s.waiting {
		if s.drops.has(a.queue[0].Number) {
			a.due = time.Time{}
		}
	}
	heap.Init(&s.waiting)
}

// withoutDropped returns the marks of the events that still wait, so that a dropped one is neither
// counted twice nor parked. It asks the file, because the relay hears of a drop after its commit.
func (s *session) withoutDropped(tx *idem.Tx, m marks) (marks, error) {
	var failed error
	gone := func(number uint64) bool {
		enc, err := tx.Bucket(s.outbox.name).Get(numberKey(number))
		if err != nil {
			failed = err
		}
		return enc == nil
	}
	m.done = slices.DeleteFunc(slices.Clone(m.done), func(d done) bool { return gone(d.number) })
	m.parked = slices.DeleteFunc(slices.Clone(m.parked), func(p parked) bool { return gone(p.entry.Number) })
	m.notes = maps.Clone(m.notes)
	maps.DeleteFunc(m.notes, func(number uint64, _ attemptNote) bool { return gone(number) })
	return m, failed
}
