package merge

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

// indexPage is how many entries of the expiry index are copied at a time.
const indexPage = 256

// lookupBytes is what the lookup of an expired item reads at least: items that expire together can be anywhere in the tree.
const lookupBytes = 4 * pageBytes

// Effort is how much one call of Reclaim may merge.
type Effort struct {
	Steps int // each writes about one table
	// Urgency selects the runs. A Lazy call also leaves tiers to other callers until the runs are crowded: a step takes several
	// times as long as a command that writes one key.
	Urgency Urgency
}

// Reclaim merges if there is anything to gain, and returns how many items merging has removed since the last time, at most limit.
// One step can remove more, which TakeDropped or the next call reports.
func (m *Merger) Reclaim(ctx context.Context, limit int, effort Effort) (removed int, err error) {
	if m.w.Config.ReadOnly || limit <= 0 || !m.merging.TryRLock() {
		return 0, nil
	}
	defer m.merging.RUnlock()
	const leastSteps = 4 // enough to keep up with the flushes of a shared journal
	for step := 0; step < effort.Steps && (step < leastSteps || ctx.Err() == nil); step++ {
		job := m.Pick(effort.Urgency)
		if job == nil || err != nil || m.dropped.Load() >= int64(limit) {
			break
		}
		if len(job) > 1 && effort.Urgency == Lazy && len(m.w.Current().Runs) <= crowdedRuns {
			break
		}
		_, err = m.Step(job)
	}
	return m.TakeDropped(limit), boltfile.UnlessNoSpace(m.w.Health.ReadError(err)) // a merge can wait
}

// Due returns the keys of up to limit expired items, the oldest first, apart by where they are.
func (m *Merger) Due(limit int) (fromTree, fromLog [][]byte, err error) {
	if err := m.w.CheckIdentity(); err != nil {
		return nil, nil, err
	}
	l, now := m.w.Current(), m.w.Clock.Now()
	var bad error
	for _, interval := range m.w.Clock.Removable(now) {
		entries := m.dueInLog(l, interval)
		logged := len(entries)
		err := m.w.File.Read(func(root pagewalk.Bucket) error {
			root.Remember()
			entries = entries[:logged]
			items := format.ReadTree(root, m.w.Current().Runs)
			for after := (*format.Due)(nil); ; {
				page, err := format.DueWithin(root, interval, after, indexPage)
				if err != nil {
					return err
				}
				for _, d := range page {
					if len(entries) == logged+limit {
						return nil // to look at more would take memory: they may be large
					}
					value, err := items.Get(d.Key)
					m.w.File.Touched(root, max(len(value), lookupBytes))
					switch {
					case err != nil:
						bad = err
					case l.InLog(d.Key) || value == nil || item.Expires(value) != d.At && item.IsWhole(d.Key, value):
						// the flush takes it, or the entry is out of date
					case !item.IsWhole(d.Key, value):
						bad = fmt.Errorf("%w: what is stored under %q", storage.ErrCorrupt, d.Key)
					case item.IsRemoval(value) || m.w.Expired(value, now):
						entries = append(entries, d)
					}
				}
				if len(page) < indexPage {
					return nil
				}
				after = &page[len(page)-1]
			}
		})
		if err != nil {
			return nil, nil, m.w.Health.ReadError(err)
		}
		slices.SortStableFunc(entries, func(a, b format.Due) int { return cmp.Compare(a.At, b.At) })
		for _, d := range entries {
			if len(fromTree)+len(fromLog) == limit {
				return fromTree, fromLog, nil
			}
			if l.InLog(d.Key) {
				fromLog = append(fromLog, d.Key)
			} else {
				fromTree = append(fromTree, d.Key)
			}
		}
	}
	if len(fromTree)+len(fromLog) > 0 {
		bad = nil
	}
	return fromTree, fromLog, bad
}

// dueInLog returns what has run out within the interval of what the log has, without what is being flushed: that removes it, too, and
// it would count twice.
func (m *Merger) dueInLog(l *view.View, interval clock.Span) []format.Due {
	if m.IsShort() {
		return nil // tombstones would take space; the caller flushes instead
	}
	from, to, now := clock.Micros(interval.From), clock.Micros(interval.To), m.w.Clock.Now()
	var entries []format.Due
	items, _ := l.Active.Page(nil, nil, math.MaxInt)
	for _, it := range items {
		if it.Value == nil || it.InFile || l.Lost.Covers(it.Key) {
			continue
		}
		if at := item.Expires(it.Value); at > from && at <= to && m.w.Expired(it.Value, now) {
			entries = append(entries, format.Due{At: at, Key: []byte(it.Key)})
		}
	}
	return entries
}

// RemoveFromTree removes those of the items that have expired and that nothing in the journal replaces, in transactions alongside the
// journal's commits, and returns how many. Nobody waits for their syncs: an expired item that a crash brings back is as absent as one that
// is gone. It sorts keys, so that each leaf is rewritten once.
func (m *Merger) RemoveFromTree(keys [][]byte) (removed int, err error) {
	slices.SortFunc(keys, bytes.Compare)
	for len(keys) > 0 && err == nil {
		var n int
		n, keys, err = m.removeSome(keys)
		removed += n
	}
	return removed, err
}

// removeSome makes one transaction of RemoveFromTree, and returns the keys that it has no room for.
func (m *Merger) removeSome(keys [][]byte) (removed int, left [][]byte, err error) {
	var gone format.Census
	m.w.Observe(keys, nil, func() {
		err = m.w.Update(writer.Bulk, func(tx *format.Tx) error {
			removed, gone = 0, make(format.Census)
			l, touched := m.w.Current(), false
			for left = keys; len(left) > 0; left = left[1:] {
				key := left[0]
				if tx.EndsBefore(key) || touched && tx.Pages() >= m.w.File.PageBudget() {
					break
				}
				value := tx.Tree.Items.Get(key)
				tx.Root.WillRead(value)
				m.w.File.Touched(tx.Root, max(len(value), lookupBytes))
				if l.InLog(key) || !item.IsWhole(key, value) || !item.IsRemoval(value) && !m.w.Expired(value, tx.Now) {
					continue // it has changed since it was looked up
				}
				touched = true
				if !item.IsRemoval(value) {
					removed++
					gone.Leave(m.w.Clock, value, tx.Now)
				}
				_, logged := l.InMemory(key) // the journal has an older item
				if err := tx.Tree.Expire(key, value, logged || inRuns(tx.Root, l.Runs, key)); err != nil {
					return err
				}
			}
			if !touched {
				return boltfile.ErrRollback
			}
			return gone.Apply(tx.Raw, m.w.Clock)
		}, func() { m.w.AddToCensus(gone) })
	})
	if err != nil {
		return 0, nil, boltfile.AsFull(m.w.Health.ReadError(err))
	}
	return removed, left, nil
}
