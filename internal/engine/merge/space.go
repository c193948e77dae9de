package merge

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
)

// spaceSteps bounds the transactions of one call of Free, for the tree and for the runs.
const spaceSteps = 32

// Free releases what it can on a full disk, with the reserve alone. The items that it removes count as dropped.
func (m *Merger) Free(ctx context.Context) error { return errors.Join(m.freeTree(), m.freeRuns(ctx)) }

// freeTree removes expired items from the tree. A delete rewrites the rest of its leaf, which may hold large values, but emptying a leaf
// takes no space. So it removes neighbouring keys together, and looks at more keys if it could remove none of a few.
func (m *Merger) freeTree() error {
	for _, limit := range []int{256, 16 << 10} {
		keys, _, err := m.Due(limit)
		if err != nil {
			return err
		}
		slices.SortFunc(keys, bytes.Compare)
		parts, removed := [][][]byte{keys}, false
		for step := 0; len(parts) > 0 && step < spaceSteps; step++ {
			part := parts[0]
			parts = parts[1:]
			n, err := m.RemoveFromTree(part)
			m.dropped.Add(int64(n))
			switch {
			case err == nil:
				removed = true
			case !boltfile.NoSpace(err):
				return err
			case len(part) > 1:
				parts = slices.Insert(parts, 0, part[:len(part)/2], part[len(part)/2:])
			}
		}
		if removed || len(keys) < limit {
			break
		}
	}
	return nil
}

// freeRuns rewrites wasteful runs one at a time, which takes the space of one table. It starts with the oldest, whose items hide nothing.
func (m *Merger) freeRuns(ctx context.Context) error {
	if !m.merging.TryRLock() {
		return nil
	}
	defer m.merging.RUnlock()
	var wasteful run.Set
	err := view.ErrMoved
	for errors.Is(err, view.ErrMoved) {
		l := m.w.Current()
		err = m.w.Read(l, func(root pagewalk.Bucket) error { wasteful = m.wastefulRuns(root, l); return nil })
	}
	steps := 0
	for _, r := range slices.Backward(wasteful) {
		for more := true; more && err == nil && steps < spaceSteps && ctx.Err() == nil; steps++ {
			more, err = m.Step(NewJob(run.Set{r}))
		}
		err = boltfile.UnlessNoSpace(err) // the next run may have less to keep
	}
	return err
}

// wastefulRuns returns the runs of which about an eighth has expired or is superseded. The last key of each table serves as a sample.
func (m *Merger) wastefulRuns(root pagewalk.Bucket, l *view.View) (wasteful run.Set) {
	now := clock.Micros(m.w.Clock.Removable(m.w.Clock.Now())[0].To)
	for i, r := range l.Runs {
		waste := r.Expired(now)
		for _, t := range r.Tables {
			if l.Supersedes(root, l.Runs[:i], []byte(t.Last)) {
				waste += t.Bytes
			}
		}
		if isWasteful(r, waste) {
			wasteful = append(wasteful, r)
		}
	}
	return wasteful
}
