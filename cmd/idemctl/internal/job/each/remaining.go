package each

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

const (
	// windDownTime bounds the counting of a pipe, which may never end, and all counting after a
	// signal or an error.
	windDownTime = time.Second
	// stallTime is how long the counting waits for the next item of a pipe.
	stallTime = 200 * time.Millisecond
)

// remainingCounter counts the items that a call did not get to. It only reads the store.
type remainingCounter struct {
	probe *finder // of a dry run
	open  *summary.OpenItems

	seen                   int
	recorded               []itemDigest // the scope's keys, sorted; nil until a scan is cheaper than a read per item
	notStarted, unfinished []itemDigest
}

// countRemaining puts what remains of the list into the summary, as far as that can be known in
// time. signalled ends with a signal.
func (d *dispatcher) countRemaining(signalled context.Context) {
	q, sum := d.queue, &d.report.sum
	defer func() { sum.ListItems = q.size.Load() }()
	if q.size.Load() == nil {
		d.ledger.hurry()
	}
	ctx, cancel := context.WithCancel(signalled)
	if cause := context.Cause(d.starting); signalled.Err() != nil || !q.isFile || cause != nil && !isPlanned(cause) {
		cancel()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(signalled), windDownTime)
	}
	defer cancel()
	r := remainingCounter{probe: newFinder(ctx, d.invocation), open: &sum.open}
	r.probe.flags.dryRun = true
	defer func() {
		if sum.NotStarted == nil {
			sum.notStartedSoFar = int64(len(distinct(r.notStarted)))
		}
	}()
	setAside, err := r.addSetAside(ctx, d)
	if err != nil {
		return
	}
	for unread := false; ; unread = true {
		var stalled <-chan time.Time
		if !q.isFile && len(q.items) == 0 {
			stalled = time.After(stallTime)
		}
		it, ok, ended := q.next(ctx, stalled)
		if ended && q.size.Load() != nil {
			sum.reachedAll = !unread && setAside == 0
			break
		}
		if !ok {
			return
		}
		if _, duplicate := d.taken[digestOf(it)]; !duplicate && r.add(ctx, it) != nil {
			return
		}
	}
	notStarted := int64(len(distinct(r.notStarted)))
	remaining := notStarted + int64(len(distinct(r.unfinished)))
	sum.NotStarted, sum.Remaining = &notStarted, &remaining
}

// addSetAside adds the items that the call has taken and not finished, and returns their number.
func (r *remainingCounter) addSetAside(ctx context.Context, d *dispatcher) (int, error) {
	for _, it := range d.left {
		if err := r.add(ctx, it); err != nil {
			return 0, err
		}
	}
	for n := len(d.left); ; n++ {
		it, ok, err := d.postponed.next()
		if !ok {
			return n, err
		}
		if err := r.add(ctx, it); err != nil {
			return 0, err
		}
	}
}

func (r *remainingCounter) add(ctx context.Context, it item) error {
	f, digest := r.probe, digestOf(it)
	if _, done := f.ledger.completed(it, f.store.Secret); done {
		return nil
	}
	if r.seen++; r.seen == indexAfter && f.store != nil {
		r.scan(ctx)
	}
	rec, err := idem.Record{}, idem.ErrNotFound
	if _, found := slices.BinarySearchFunc(r.recorded, digest, compareDigests); f.store != nil && (found || r.recorded == nil) {
		rec, err = f.store.Get(ctx, f.flags.key(it))
	}
	o := itemOutcome{status: itemFailed}
	switch {
	case errors.Is(err, idem.ErrNotFound):
		r.notStarted = append(r.notStarted, digest)
		return nil
	case errors.Is(err, idem.ErrCorrupt):
		err = nil
	case err == nil && holdsBack(f.store, &rec):
		held := rec // so that only an item with a record allocates one
		o, err = f.compare(it, &held)
	}
	if o.status != itemSkipped {
		r.unfinished = append(r.unfinished, digest)
		r.open.Add(it.id)
	}
	return err
}

// scan sets recorded, unless it fails: reading the affected items then reports the error.
func (r *remainingCounter) scan(ctx context.Context) {
	keys := []itemDigest{}
	for rec, err := range scanScope(ctx, r.probe.store, r.probe.flags.Scope) {
		if err != nil {
			return
		}
		keys = append(keys, digestOf(item{id: rec.Key.ID}))
	}
	r.recorded = distinct(keys)
}

func compareDigests(x, y itemDigest) int { return bytes.Compare(x[:], y[:]) }

// distinct sorts digests and removes the duplicates.
func distinct(digests []itemDigest) []itemDigest {
	slices.SortFunc(digests, compareDigests)
	return slices.Compact(digests)
}
