package tiered

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// front is the store that holds copies and blocks. Nothing that goes wrong with it is an error for the caller.
type front struct {
	store   idem.Store
	seal    seal
	maxAge  time.Duration
	timeout time.Duration
	now     func() time.Time // the back store's time
	onError func(error)

	// Until when it is not called, and until when its copies are not believed: in microseconds since 1970 of the back
	// store's time.
	paused, doubted atomic.Int64
}

func newFront(store idem.Store, c Config, now func() time.Time) *front {
	return &front{
		store: store, seal: newSeal(c.Secret), maxAge: c.MaxAge, timeout: c.Timeout, now: now, onError: c.OnFrontError,
	}
}

// found is what is under a key in the front store.
type found int

const (
	nothing found = iota
	copied        // a copy that is believed
	other         // anything else, or it is not known: leave it alone
)

// kindCopy marks the records in the front store.
const kindCopy = "tiered"

// pause is how long the front store is not called after it has failed.
const pause = time.Second

var errPaused = errors.New("the front store is not called for a while after an error")

// find returns the record if there is a copy of it that is believed.
func (f *front) find(ctx context.Context, key idem.Key) (idem.Record, found) {
	if f.now().UnixMicro() < f.doubted.Load() {
		return idem.Record{}, other
	}
	var stored idem.Record
	err := f.call(ctx, func(ctx context.Context) (err error) {
		stored, err = f.store.Get(ctx, key)
		return err
	})
	if errors.Is(err, idem.ErrNotFound) {
		return idem.Record{}, nothing
	}
	if err != nil {
		return idem.Record{}, other
	}
	rec, asked, err := f.seal.open(key, stored.Value)
	if err != nil { // a block, or nothing of ours
		return idem.Record{}, other
	}
	now := f.now()
	if age := now.Sub(asked); age < 0 || age >= f.maxAge || rec.Expired(now) {
		return idem.Record{}, other
	}
	return rec, copied
}

// add makes a copy of a finished result for which the back store was asked at the given time. It replaces only a copy
// of an earlier version, which somebody has changed who could not reach the front store.
func (f *front) add(ctx context.Context, rec idem.Record, asked time.Time) {
	if !rec.State.Finished() || !kind.StandsForWork(rec.BuiltinKind()) {
		return
	}
	value, err := f.seal.close(rec, asked)
	if err != nil || len(value) > idem.MaxValueBytes {
		return // too large to be copied
	}
	_ = f.call(ctx, func(ctx context.Context) error { // a copy that is missing costs a call of the back store
		fresh := f.record(rec.Key, value, f.maxAge)
		there, err := f.store.Create(ctx, fresh)
		if !errors.Is(err, idem.ErrConflict) {
			return err
		}
		if old, _, err := f.seal.open(rec.Key, there.Value); err != nil || old.Version >= rec.Version {
			return nil // a block, or a copy as good as this one
		}
		_, err = f.store.Swap(ctx, there.Version, fresh)
		return err
	})
}

// block puts a block under the key, in the place of what is there.
func (f *front) block(ctx context.Context, key idem.Key) error {
	return f.call(ctx, func(ctx context.Context) error {
		block := f.record(key, nil, 2*f.maxAge)
		for {
			there, err := f.store.Create(ctx, block)
			if !errors.Is(err, idem.ErrConflict) {
				return err
			}
			there, err = f.store.Swap(ctx, there.Version, block)
			if !errors.Is(err, idem.ErrConflict) {
				return err
			}
			if there.Version != 0 && len(there.Value) == 0 {
				return nil // somebody else has put a block there since this call began
			}
		}
	})
}

// expire removes all copies and blocks that have run out, in batches. They do so sooner than records, and would pile up if each
// call removed one batch.
func (f *front) expire(ctx context.Context, batch int) {
	for removed := batch; removed > 0 && removed == batch; {
		err := f.call(ctx, func(ctx context.Context) (err error) {
			removed, err = f.store.Expire(ctx, batch)
			return err
		})
		if err != nil {
			return // the next round finds them again
		}
	}
}

// record is how a copy or a block is kept. It expires by the front store's time.
func (f *front) record(key idem.Key, value []byte, keep time.Duration) idem.Record {
	now := idem.StoreNow(f.store)
	return idem.Record{
		Key: key, State: idem.Completed, Kind: kindCopy, CreatedAt: now, StartedAt: now, UpdatedAt: now,
		ExpiresAt: now.Add(keep), Value: value,
	}
}

// call calls the front store with its limit of time. After a failure, which matches errPaused, it does not for a while.
func (f *front) call(ctx context.Context, op func(context.Context) error) error {
	if f.now().UnixMicro() < f.paused.Load() {
		return errPaused
	}
	limited, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	err := op(limited)
	if err == nil || ctx.Err() != nil || isAnswer(err) {
		return err
	}
	raise(&f.paused, f.now().Add(pause))
	f.doubt(err)
	return fmt.Errorf("%w: %w", errPaused, err)
}

// isAnswer tells what the front store says about a key from its failures.
func isAnswer(err error) bool {
	for _, answer := range []error{idem.ErrNotFound, idem.ErrConflict, idem.ErrFull, idem.ErrCorrupt, idem.ErrFormat} {
		if errors.Is(err, answer) {
			return true
		}
	}
	return false
}

// doubt has this process believe no copy for maxAge from now: by then there is none any more of what was there before.
func (f *front) doubt(cause error) {
	raise(&f.doubted, f.now().Add(f.maxAge))
	if f.onError != nil && !errors.Is(cause, errPaused) {
		f.onError(cause)
	}
}

func raise(limit *atomic.Int64, to time.Time) {
	for old := limit.Load(); old < to.UnixMicro(); old = limit.Load() {
		if limit.CompareAndSwap(old, to.UnixMicro()) {
			return
		}
	}
}
