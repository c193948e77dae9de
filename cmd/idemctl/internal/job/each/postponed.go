package each

import (
	"cmp"
	"iter"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
)

// postponedItems are the failed items that a call with --limit retries after its untried ones, so
// that items which always fail cannot use up every call's limit.
type postponedItems struct {
	list   sortedList
	places map[int64]*place // in the output of --keep-order, by the item's number

	pull func() (item, error, bool) // nil until the first call of next
	stop func()
}

// putsUntriedFirst reports whether the call postpones failed items.
func (f *scheduleFlags) putsUntriedFirst() bool { return f.limit != noLimit && !f.failFast }

// lastFailure returns when the attempt in a retryable record failed, or zero if it is only a mark.
func lastFailure(rec *idem.Record) time.Time {
	if rec.Note == note.MarkedPending {
		return time.Time{}
	}
	return rec.UpdatedAt
}

func byFailure(x, y item) int { return cmp.Or(cmp.Compare(x.failedAt, y.failedAt), byPosition(x, y)) }

func newPostponedItems() *postponedItems {
	return &postponedItems{list: sortedList{compare: byFailure}, places: map[int64]*place{}}
}

// next returns the item that failed longest ago. No item may be added afterwards.
func (p *postponedItems) next() (it item, ok bool, err error) {
	if p.pull == nil {
		p.pull, p.stop = iter.Pull2(p.list.all())
	}
	it, err, ok = p.pull()
	return it, ok && err == nil, err
}

func (p *postponedItems) close() {
	if p.stop != nil {
		p.stop()
	}
	p.list.close()
}

// postpone sets a taken item aside if it has failed and the call starts untried items first. It
// reports whether it did.
func (d *dispatcher) postpone(it item, o itemOutcome) bool {
	if o.status != itemPending || o.failedAt.IsZero() || !d.flags.putsUntriedFirst() {
		return false
	}
	if place := d.output.newOutput(it).place; place != nil {
		d.postponed.places[it.number] = place
	}
	it.failedAt = o.failedAt.UnixMicro()
	if err := d.postponed.list.add(it); err != nil {
		d.stop(err)
	}
	return true
}

// nextPostponed returns the next task after the end of the list.
func (d *dispatcher) nextPostponed() (task, bool) {
	it, ok, err := d.postponed.next()
	if err != nil {
		d.stop(err)
	}
	return task{item: it, out: &itemOutput{batch: d.output, item: it, place: d.postponed.places[it.number]}}, ok
}
