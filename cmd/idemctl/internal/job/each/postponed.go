package each

import (
	"cmp"
	"iter"
	"time"
)

// postponedItems is a schedule.Postponed that holds any number of items in little memory.
type postponedItems struct {
	output *batchOutput
	list   sortedList
	places map[int64]*place // in the output of --keep-order, by the item's number

	pull func() (item, error, bool) // nil until the first call of Next
	stop func()
}

func byFailure(x, y item) int { return cmp.Or(cmp.Compare(x.failedAt, y.failedAt), byPosition(x, y)) }

func newPostponedItems(output *batchOutput) *postponedItems {
	return &postponedItems{output: output, list: sortedList{compare: byFailure}, places: map[int64]*place{}}
}

// Add implements schedule.Postponed.
func (p *postponedItems) Add(t task, failedAt time.Time) error {
	if t.out.place != nil {
		p.places[t.number] = t.out.place
	}
	t.failedAt = failedAt.UnixMicro()
	return p.list.add(t.item)
}

// Next implements schedule.Postponed.
func (p *postponedItems) Next() (task, bool, error) {
	if p.pull == nil {
		p.pull, p.stop = iter.Pull2(p.list.all())
	}
	it, err, ok := p.pull()
	return task{it, &itemOutput{batch: p.output, item: it, place: p.places[it.number]}}, ok && err == nil, err
}

func (p *postponedItems) close() {
	if p.stop != nil {
		p.stop()
	}
	p.list.close()
}
