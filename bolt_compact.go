package idem

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/platform/procid"
)

// Compacted says what BoltStore.Compact has gained.
type Compacted struct {
	Before int64 `json:"file_bytes_before"`
	After  int64 `json:"file_bytes_after"`
}

// Compact gives the space back that the file does not use: a store's file never becomes smaller by itself. What has expired is removed
// first. progress, unless it is nil, is told at least once how many bytes are done, of about how many.
//
// When Compact returns nil, values that were deleted or had expired before the call are in neither the file nor the journal. Large HTTP
// response bodies are separate records: call idemhttp.Sweep first.
//
// The store can be used meanwhile, and leaves the disk to others for half of the time. It is the same at every moment: what ctx, Close,
// a crash or an error has ended needs no repair, and the next call goes on from there. It needs next to no free space on the disk.
//
// Errors: ErrBusy if it is being compacted already, or if one View lasts for longer than half a minute, errors.ErrUnsupported on
// Windows, ErrReadOnly, ErrClosed, and what any write returns.
func (s *BoltStore) Compact(ctx context.Context, progress func(done, all int64)) (sizes Compacted, err error) {
	if progress == nil {
		progress = func(int64, int64) {}
	}
	const atOnce = 1024
	for removed := atOnce; removed == atOnce; { // fewer may run out as fast as they are removed
		if removed, err = s.Expire(ctx, atOnce); err != nil {
			return sizes, err
		}
	}
	before, err := s.db.Info(ctx)
	if err != nil {
		return sizes, s.err(err)
	}
	if err := s.db.Shrink(ctx, progress); err != nil {
		return sizes, s.err(err)
	}
	after, err := s.db.Info(ctx)
	return Compacted{before.Stat.Size(), after.Stat.Size()}, s.err(err)
}

// ResetClock sets the time of the store at path to the system clock and returns how far it moved. The two differ after
// the clock was stepped; see BoltInfo.Ahead and Behind. Stop everything that uses the store first.
//
// Every record is rewritten with a new version and keeps its remaining retention. Expired records lose their grace
// period. An interrupted reset can only lengthen retention, and the next one completes it.
//
// Errors: those of OpenBoltStore, ErrInProgress while a process holds a key, and ErrCorrupt if records are corrupt or lost.
func ResetClock(ctx context.Context, path string, c BoltConfig) (moved time.Duration, err error) {
	if _, err := os.Stat(path); err != nil {
		return 0, err
	}
	c.Visitor, c.Grace, c.CacheBytes = true, -1, -1
	s, err := OpenBoltStore(ctx, path, c)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	if err := s.mayResetClock(ctx); err != nil {
		return 0, fmt.Errorf("reset the clock: %w", err)
	}
	if moved = s.db.Clock().Observe(); moved.Abs() < time.Second/2 {
		moved = 0
	}
	// Records move forward before the time does, and back after it, so that a crash expires nothing early.
	// A record from the future is left over from such a crash.
	early := func(rec Record) time.Duration { return max(0, rec.UpdatedAt.Sub(s.Now())) }
	if moved >= 0 {
		if err := s.shiftRecords(ctx, func(rec Record) time.Duration { return moved - early(rec) }); err != nil {
			return 0, err
		}
		return moved, s.err(s.db.MoveTime(moved))
	}
	if _, err := s.Compact(ctx, nil); err != nil && !errors.Is(err, errors.ErrUnsupported) { // expired records would return
		return 0, err
	}
	if err := s.db.MoveTime(moved); err != nil {
		return 0, s.err(err)
	}
	return moved, s.shiftRecords(ctx, func(Record) time.Duration { return moved })
}

// mayResetClock returns an error if the store holds anything that cannot be rewritten.
func (s *BoltStore) mayResetClock(ctx context.Context) error {
	if s.config.ReadOnly {
		return ErrReadOnly
	}
	if warning := s.db.Reader().LossWarning(); warning != "" {
		return fmt.Errorf("%w: %s", ErrCorrupt, warning)
	}
	for rec, err := range s.Scan(ctx, Query{}) {
		if err != nil {
			return err
		}
		if _, err := procid.Parse(procid.OfOwner(rec.Owner)); err == nil && Running(s, rec) { // an open token has no process
			return fmt.Errorf("%w: wait until %q has finished", ErrInProgress, rec.Key)
		}
	}
	return nil
}

// shiftRecords moves the times of every record. It writes concurrently, so that records share commits.
func (s *BoltStore) shiftRecords(ctx context.Context, by func(Record) time.Duration) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var writers sync.WaitGroup
	slots := make(chan struct{}, 128)
	for rec, err := range s.Scan(ctx, Query{}) {
		if err != nil {
			fail(err)
			break
		}
		d := by(rec)
		if d == 0 {
			continue
		}
		slots <- struct{}{}
		writers.Go(func() {
			defer func() { <-slots }()
			if _, err := s.Swap(ctx, rec.Version, rec.shifted(d)); err != nil && s.live(&rec) {
				fail(err)
			}
		})
	}
	writers.Wait()
	return context.Cause(ctx)
}
