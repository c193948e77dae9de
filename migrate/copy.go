package migrate

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// ErrStray is returned by Copy when records keep appearing in the old store: some process works on it without a Store of this
// package. It does not see what others do, and may do it again.
var ErrStray = errors.New("somebody still writes to the old store without migrate.Move")

// Copy moves everything that is still in the old store, after Switch, and returns when that is empty and is not asked any more.
// It may be stopped and called again, in any process, also in several at once. progress is told now and then how many records have
// moved, and how many there were when Copy began; it must not block, and may be nil.
//
// Copy takes 10 seconds longer than the moving. Between two stores of one kind it also waits for functions that began before the new
// one decided: by that alone nobody could tell that their processes live. It returns ErrStray if new records keep appearing in the old store. One that
// cannot be read stays there: the error names its key, and all others have moved.
func (s *Store) Copy(ctx context.Context, progress func(done, all int64)) error {
	phase, err := s.look(ctx)
	switch {
	case err != nil:
		return err
	case phase == Before:
		return errors.New("copy to the new store: the old one is still authoritative, call Switch first")
	case phase == Moved:
		return s.finish(ctx)
	}
	done, all := int64(0), int64(0)
	for range held(ctx, s.from, idem.Query{}) {
		all++
	}
	moved := func() {
		if done++; progress != nil && (done%1000 == 0 || done == all) {
			progress(done, max(done, all))
		}
	}
	for range 3 { // what was on its way when the new store took over may arrive late
		if err := s.bringAll(ctx, idem.Query{}, moved); err != nil {
			return fmt.Errorf("copy to the new store: %w", err)
		}
		if !retry.Sleep(ctx, placeLife) { // now no place is left
			return ctx.Err()
		}
		if err := s.outlast(ctx); err != nil {
			return err
		}
		if ended, err := s.end(ctx); ended || err != nil {
			return err
		}
	}
	return ErrStray
}

// end finishes the move if nothing is left in the old store.
func (s *Store) end(ctx context.Context) (bool, error) {
	left := 0
	for _, err := range held(ctx, s.from, idem.Query{}) {
		if err != nil {
			return false, err
		}
		left++
	}
	if left > 0 {
		return false, nil
	}
	return true, s.finish(ctx)
}

// finish notes that the new store has everything.
func (s *Store) finish(ctx context.Context) error {
	if err := forget(ctx, s.from, arriving); err != nil { // of an earlier move, the other way
		return err
	}
	if err := s.raise(ctx, s.from, leaving, Moved); err != nil {
		return err
	}
	if _, err := s.look(ctx); err != nil {
		return err
	}
	return s.raise(ctx, s.to, arriving, Moved)
}

// held yields what is in a store beside the notes of this package.
func held(ctx context.Context, store idem.Store, q idem.Query) iter.Seq2[idem.Key, error] {
	q.OmitValues, q.Expired = true, false
	return func(yield func(idem.Key, error) bool) {
		for rec, err := range store.Scan(ctx, q) {
			if (err != nil || rec.Key.Scope != scope) && !yield(rec.Key, err) {
				return
			}
		}
	}
}

// movers is how many records are moved at the same time: enough for stores that write what comes together at once.
const movers = 8

// bringAll moves all records that a query selects. It calls moved after each, one call at a time.
func (s *Store) bringAll(ctx context.Context, q idem.Query, moved func()) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	keys := make(chan idem.Key)
	var working sync.WaitGroup
	var counting sync.Mutex
	for range movers {
		working.Go(func() {
			for key := range keys {
				if err := s.bring(ctx, key); err != nil {
					stop(err)
					continue
				}
				counting.Lock()
				moved()
				counting.Unlock()
			}
		})
	}
	var damaged error
	for key, err := range held(ctx, s.from, q) {
		switch {
		case err == nil:
			select {
			case keys <- key:
			case <-ctx.Done():
			}
		case key == idem.Key{}:
			stop(err)
		case damaged == nil:
			damaged = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	close(keys)
	working.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return damaged
}
