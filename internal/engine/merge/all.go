package merge

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// MergeAll flushes the journal and merges all runs into one, if they contain anything obsolete. It returns how many bytes they had.
func (m *Merger) MergeAll(ctx context.Context, flush func(context.Context) error, progress func(done, all int64)) (size int64, err error) {
	defer m.Wake()
	m.merging.Lock() // another merge could move an obsolete item into a run that this one does not cover
	defer m.merging.Unlock()
	if err = flush(ctx); boltfile.NoSpace(err) {
		if err = m.mergeEach(ctx, func() { progress(0, m.w.File.Used()) }); err == nil {
			err = flush(ctx)
		}
	}
	if err != nil {
		return 0, err
	}
	runs := m.w.Current().Runs
	if obsolete, err := m.hasObsolete(ctx, runs); err != nil || !obsolete {
		return 0, err
	}
	job := NewJob(runs)
	size = job.left(runs)
	report := func() { progress(size-job.left(m.w.Current().Runs), 2*size) }
	short := m.mergePaced(ctx, job, report)
	if !boltfile.NoSpace(short) {
		return size, short
	}
	if err := m.mergeEach(ctx, report); err != nil {
		return size, err
	}
	if obsolete, err := m.hasObsolete(ctx, m.w.Current().Runs); err != nil || !obsolete {
		return size, err
	}
	return size, short
}

// mergeEach rewrites the runs one at a time, which is possible on a full disk. See freeRuns.
func (m *Merger) mergeEach(ctx context.Context, report func()) error {
	for _, r := range slices.Backward(m.w.Current().Runs) {
		if err := m.mergePaced(ctx, Job{r.ID}, report); err != nil {
			return err
		}
	}
	return nil
}

// mergePaced completes a job, and calls report after each step.
func (m *Merger) mergePaced(ctx context.Context, job Job, report func()) error {
	for job.left(m.w.Current().Runs) > 0 {
		began := time.Now()
		if _, err := m.Step(job); err != nil {
			return err
		}
		report()
		if m.w.Config.Visitor {
			began = time.Now() // nobody else is there
		}
		select { // leave the disk to others for as long as it was taken from them
		case <-time.After(time.Since(began)):
		case <-ctx.Done():
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// hasObsolete reports whether the runs contain an item that was replaced, removed or has expired. It also reports true for corruption,
// which is for the merge to handle.
func (m *Merger) hasObsolete(ctx context.Context, runs run.Set) (found bool, err error) {
	unseen, now := runs.Items(), m.w.Clock.Now()
	for from, more := []byte(nil), true; more && err == nil; {
		err = m.w.File.Read(func(root pagewalk.Bucket) error {
			root.Remember()
			sources := make([]run.Source, len(runs))
			for i, r := range runs {
				sources[i] = r.Cursor(root, from)
			}
			items, newer := run.NewMerge(sources...), format.ReadTree(root, m.w.Current().Runs)
			for range stepItems {
				key, value := items.Next()
				if more = key != nil && item.IsWhole(key, value) && !item.IsRemoval(value) && !m.w.Removable(value, now); more {
					successor, err := newer.Get(key)
					more = successor == nil && err == nil
				}
				if !more {
					break
				}
				unseen--
				from = append(key[:len(key):len(key)], 0)
			}
			return ctx.Err()
		})
	}
	return unseen != 0, err
}
