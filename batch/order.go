package batch

import (
	"hash/maphash"

	"github.com/idembolt/idem/internal/schedule"
)

// maxWaitingReports bounds the outcomes that wait for an earlier item.
const maxWaitingReports = 1024

// order holds an outcome back until it is true and in its place. A duplicate follows its original,
// and shares its status unless that is done. It is not safe for concurrent use.
type order[T, R any] struct {
	emit        func(entry[T], outcome[R])
	followsList bool // all outcomes, except those of items that were set aside

	line    []*place[T, R]          // with followsList, in the order of the list
	open    map[string]*place[T, R] // the taken items that have not been emitted, by id
	waiting int                     // outcomes in line or behind an original
	space   chan struct{}           // closed when the reading may go on; nil unless it has paused

	seed    maphash.Seed
	notDone map[uint64]schedule.Status // of emitted items, by the hash of the id
}

// place is where the outcome of an item waits.
type place[T, R any] struct {
	entry[T]
	outcome      outcome[R]
	ended, aside bool
	duplicates   []*place[T, R]
}

func newOrder[T, R any](emit func(entry[T], outcome[R]), followsList bool) *order[T, R] {
	return &order[T, R]{
		emit: emit, followsList: followsList,
		open: map[string]*place[T, R]{}, seed: maphash.MakeSeed(), notDone: map[uint64]schedule.Status{},
	}
}

// take reserves the place of an item whose outcome may come later than those of the next ones.
func (o *order[T, R]) take(e entry[T]) {
	p := &place[T, R]{entry: e}
	if o.open[e.id] = p; o.followsList {
		o.line = append(o.line, p)
	}
}

// setAside lets the later items overtake a taken one.
func (o *order[T, R]) setAside(e entry[T]) {
	o.open[e.id].aside = true
	o.advance()
}

// add receives the outcome of an item. The items that were not taken come in the order of the list.
func (o *order[T, R]) add(e entry[T], result outcome[R]) {
	p := o.open[e.id]
	if p == nil && !e.duplicate && len(o.line) == 0 {
		o.emit(e, result)
		return
	}
	taken := p != nil && p.position == e.position
	if !taken {
		p = &place[T, R]{entry: e}
	}
	p.outcome, p.ended = result, true
	o.waiting++
	switch {
	case !o.followsList || p.aside:
		o.release(p)
	case !taken:
		o.line = append(o.line, p)
	}
	o.advance()
}

// advance releases the outcomes at the head of the line.
func (o *order[T, R]) advance() {
	for len(o.line) > 0 && (o.line[0].ended || o.line[0].aside) {
		p := o.line[0]
		if o.line[0], o.line = nil, o.line[1:]; !p.aside {
			o.release(p)
		}
	}
	if o.space != nil && o.waiting < maxWaitingReports {
		close(o.space)
		o.space = nil
	}
}

// release emits an outcome and those of its duplicates, unless it has to wait for its own original.
func (o *order[T, R]) release(p *place[T, R]) {
	original := o.open[p.id]
	switch hash := maphash.String(o.seed, p.id); {
	case p.duplicate && p.outcome.Status == schedule.Skipped && original != nil && original.position < p.position:
		original.duplicates = append(original.duplicates, p)
		return
	case p.outcome.Cause == schedule.Duplicate:
		if status, open := o.notDone[hash]; open {
			p.outcome.Status = status
		}
	case original == p && p.outcome.Status != schedule.Completed && p.outcome.Status != schedule.Skipped:
		o.notDone[hash] = p.outcome.Status
	}
	if o.waiting--; original == p {
		delete(o.open, p.id)
	}
	o.emit(p.entry, p.outcome)
	for _, duplicate := range p.duplicates {
		o.release(duplicate)
	}
}

// room implements schedule.Work.Room.
func (o *order[T, R]) room() <-chan struct{} {
	if o.space == nil && o.waiting >= maxWaitingReports {
		o.space = make(chan struct{})
	}
	return o.space
}

// close releases the outcomes that wait behind items which a stop has left without one.
func (o *order[T, R]) close() {
	for _, p := range o.line {
		p.aside = p.aside || !p.ended
	}
	o.advance()
}
