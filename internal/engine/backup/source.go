package backup

import (
	"context"
	"errors"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/engine/writer"
)

// Source is a store that can be copied.
type Source struct {
	reader *view.Reader
	path   string
	config writer.Config
	// copy copies the file as of one moment.
	copy func(ctx context.Context, to string) (remainder, error)
}

// remainder is what a copy of the file lacks of the store at that moment.
type remainder struct {
	state    format.State
	machine  clock.Machine
	segments []*view.Segment // oldest first
}

// Moment is what only a store's commit pipeline knows.
type Moment struct {
	Newest format.State
	Frozen uint64 // the generation of the frozen segment, if there is one
}

// Pause calls capture while no batch commits, possibly more than once.
type Pause func(ctx context.Context, capture func(Moment) error) error

// Held returns the source of a store that another process holds.
func Held(s *live.Store, path string, c writer.Config) Source {
	return Source{reader: s.Reader, path: path, config: c, copy: func(ctx context.Context, to string) (r remainder, err error) {
		by := s.Reader.Clock
		r.state, r.segments, err = s.Copy(ctx, to)
		if now := by.Now(); now.After(r.state.Time.Now) {
			r.state.Time = by.State(now)
		}
		r.machine = *by.Machine()
		return r, err
	}}
}

// Still returns the source of a store that nobody writes to.
func Still(w *writer.Writer, newest format.State) Source {
	return Paused(w, func(_ context.Context, capture func(Moment) error) error { return capture(Moment{Newest: newest}) })
}

// Paused returns the source of a store that this process writes to.
func Paused(w *writer.Writer, pause Pause) Source {
	return Source{reader: w.Reader, path: w.Path, config: w.Config, copy: func(ctx context.Context, to string) (remainder, error) {
		c := &copying{from: w, to: to}
		w.Current().Active.Page(nil, nil, 1) // sorts the segment before writers have to wait for that
		err := pause(ctx, func(at Moment) error { return c.begin(ctx, at) })
		if c.done != nil {
			err = errors.Join(err, <-c.done)
		}
		return c.remainder, err
	}}
}

// copying is a copy that continues after its moment was captured.
type copying struct {
	from *writer.Writer
	to   string
	done chan error
	remainder
}

// begin begins to copy, and returns when the moment is captured. No batch may commit meanwhile.
func (c *copying) begin(ctx context.Context, at Moment) error {
	if c.done != nil {
		return nil // the moment was captured before its batch had to be planned again
	}
	w := c.from
	c.done = make(chan error, 1)
	c.state, c.machine = at.Newest, w.FoundMachine
	if !w.Config.ReadOnly {
		c.state.Time = w.TimeState(w.Clock.Now())
		c.machine = *w.Clock.Machine()
	}
	l := w.Current()
	active, captured := l.Active.Capture(w.Counter), make(chan struct{})
	go func() {
		defer w.File.KeepSize()()
		c.done <- w.File.View(func(tx *bolt.Tx) error {
			_, stored, err := format.ReadMeta(checked.Root(tx))
			if l.Frozen != nil && at.Frozen > stored.Flushed {
				c.segments = append(c.segments, l.Frozen)
			}
			close(captured)
			newest := active()
			newest.Counts.Add(w.ReadMemo(checked.Root(tx).Commit()).All(w.Counter), w.Counter)
			c.segments = append(c.segments, newest)
			if err != nil {
				return err
			}
			return w.File.Copy(ctx, tx, c.to)
		})
		close(c.done)
	}()
	select {
	case <-captured:
	case err := <-c.done:
		return err
	}
	return nil
}
