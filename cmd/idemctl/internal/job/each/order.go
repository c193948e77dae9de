package each

import (
	"cmp"
	"sync"
)

// placesInMemory is how many places may keep output in memory. Items in progress elsewhere can hold any number of places.
const placesInMemory = 64

// outputOrder prints output in the order of the list, for --keep-order. Only unfinished items have a place in it: a finished item
// leaves its output to the next place, so the number of items behind a slow one costs no memory.
type outputOrder struct {
	print func(*heldOutput)

	mu     sync.Mutex
	last   *place // for the next item
	places int
}

// place is the position of an unfinished item.
type place struct {
	prev, next *place
	held       heldOutput // of the finished items since prev, then of this item; empty in the first place
}

func newOutputOrder(file *spillFile, print func(*heldOutput)) *outputOrder {
	return &outputOrder{print: print, last: &place{held: heldOutput{file: file}}}
}

// join returns a place after all others.
func (o *outputOrder) join() *place {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.last
	p.next = &place{prev: p, held: heldOutput{file: p.held.file}}
	o.last = p.next
	o.places++
	return p
}

// add takes output of the item at p.
func (o *outputOrder) add(p *place, h *heldOutput) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if p.prev == nil {
		o.print(h)
		return nil
	}
	return o.hold(p, h)
}

// leave gives up the place of an item that prints no more.
func (o *outputOrder) leave(p *place) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.places--
	if p.next.prev = p.prev; p.prev == nil {
		o.print(&p.next.held)
		return nil
	}
	p.prev.next = p.next
	err := o.hold(p, &p.next.held)
	p.next.held = p.held
	return err
}

func (o *outputOrder) hold(p *place, h *heldOutput) error {
	err := p.held.take(h)
	if o.places > placesInMemory {
		err = cmp.Or(err, p.held.spill())
	}
	return err
}

// flush prints what waits behind items that never finished. It ends the use of o.
func (o *outputOrder) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.last
	for p.prev != nil {
		p = p.prev
	}
	for ; p != nil; p = p.next {
		o.print(&p.held)
	}
}
