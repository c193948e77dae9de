package engine

import (
	"context"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/platform/durable"
)

// role is how an opening makes its writes durable: directly in the file, in a journal of its own, or in a journal that several
// processes share. Open chooses it. Only the leader of the queue calls it.
type role interface {
	// start continues from what the opening has found.
	start(found *writer.Found) error
	// wantsLog counts a commit without a log, and reports whether it is time to begin one.
	wantsLog() bool
	// beginLog reports whether there is a log now. Without one, writes are only slower.
	beginLog() bool
	// segmentFull makes room in the log, or ends it. The previous flush is complete.
	segmentFull() error
	// finish makes the last commit of Close. flushed is the outcome of flushing the log, which is closed.
	finish(flushed error) error
}

// rotate ends the active segment. If the other one is still being flushed it returns a channel to wait for; if that cannot be
// flushed, the reason.
func (p *pipeline) rotate() (busy <-chan struct{}, err error) {
	if busy, err = p.finishFlush(false); busy != nil || err != nil {
		return busy, err
	}
	return nil, p.role.segmentFull()
}

// withFrozenLog calls fn at a moment when nothing is on its way to the disk and the active segment is empty: everything
// that was acknowledged is in the file, or in the segment that the last flush is about, if there is one. fn holds up all
// writes, and may be called again.
func (p *pipeline) withFrozenLog(ctx context.Context, fn func(last *flush) error) error {
	for {
		var busy <-chan struct{}
		err := p.enqueue(ctx, &write{direct: true, plan: func(*batch.Batch) (err error) {
			if busy, err = p.finishFlush(true); busy == nil && err == nil && p.log != nil && p.w.Current().Active.Len() > 0 {
				busy, err = p.rotate()
			}
			if busy != nil || err != nil {
				return boltfile.AsFull(err)
			}
			return fn(p.flushing)
		}})
		if err != nil || busy == nil {
			return err
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// direct is the role of a visitor, which commits every batch to the file, and of a reader.
type direct struct{ *pipeline }

func (d direct) start(found *writer.Found) error { return d.recover(found) }
func (direct) wantsLog() bool                    { return false }
func (direct) beginLog() bool                    { return false }
func (direct) segmentFull() error                { return nil }

func (d direct) finish(flushed error) error {
	if flushed != nil || d.w.Config.ReadOnly {
		return flushed
	}
	return d.saveCounts(d.w.TakeCounts(true))
}

// saveCounts writes counts without a log, as cheaply as possible. No other call may be in progress.
func (p *pipeline) saveCounts(counts format.Counts) error {
	switch {
	case counts.Empty():
		return nil
	case p.w.KeepsFormat():
		return p.saveInFormat(counts, !p.w.ClockIsSaved())
	case p.w.AddToMemo(counts):
		return nil
	}
	return p.w.Health.ReadError(boltfile.UnlessNoSpace(p.w.Update(writer.Bulk, func(tx *format.Tx) error {
		tx.State.Time = p.w.TimeState(tx.Now)
		return p.w.ApplyCounts(tx, counts)
	}, nil)))
}

// saveInFormat is the last write to a file that keeps its format. Counts that do not fit into the memo are dropped.
func (p *pipeline) saveInFormat(counts format.Counts, withTime bool) error {
	all := p.w.WithMemo(counts) // a commit erases the memo
	if withTime {
		if err := p.commitTime(); err != nil {
			return boltfile.UnlessNoSpace(err)
		}
	}
	if !p.w.SetMemo(all) {
		p.w.SetMemo(format.Counts{Hours: all.Hours})
	}
	return nil
}

// logAfter is how many commits a holder makes before it begins a log: one that writes only a little should not have to fill two
// segments first.
const logAfter = 32

// service is the role of the process that holds the file. It has a journal of its own, and flushes and merges in the background.
type service struct {
	*pipeline
	logAfter int // commits that are still made without a log
}

func (s *service) start(found *writer.Found) error {
	durable.RemoveLeftovers(s.w.LogPath())
	err := s.recover(found)
	if err == nil {
		s.merger.Start()
	}
	return err
}

func (s *service) wantsLog() bool {
	s.logAfter--
	return s.logAfter < 0
}

// beginLog notes a failure in the file, and tries again after as many commits.
func (s *service) beginLog() bool {
	err := s.createLog()
	if err != nil {
		s.w.Note(format.MetaNoLog, []byte(boltfile.Explain(err).Error()))
		s.logAfter = logAfter
	}
	return err == nil
}

func (s *service) segmentFull() error {
	s.switchSegments()
	return nil
}

// finish records until when the service was up, unless it has changed nothing.
func (s *service) finish(flushed error) error {
	switch w := s.w; {
	case boltfile.NoSpace(flushed):
		return s.commitTime()
	case flushed != nil:
		return flushed
	case s.log != nil:
		return s.retireLog()
	case !w.HasCommitted() && (w.Counter == nil || !w.Counter.Pending()):
		return nil
	case w.KeepsFormat():
		return s.saveInFormat(w.TakeCounts(true), true)
	}
	return s.finalCommit()
}
