package result

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/stores/remote"
)

const (
	// removedAtOnce is how many chunks share a sync when they are removed.
	removedAtOnce = 32
	// seekAfter is how many chunks fill a page of a file's scan. From there on, a new scan is cheaper than the rest of the value.
	seekAfter = 8
)

// Refers returns the version by which a finished record refers to its value, or false if it has none in chunks.
type Refers func(idem.Record) (version uint64, ok bool)

// SweepChunks runs a ChunkSweeper to its end. If ctx ends, the rest stays for the next call.
func SweepChunks(ctx context.Context, store idem.Store, kind string, refers Refers) error {
	return (&ChunkSweeper{Kind: kind, Refers: refers}).Finish(ctx, store)
}

// SweepChunksOf removes the chunks of one key that SweepChunks would remove, those of all its attempts.
func SweepChunksOf(ctx context.Context, store idem.Store, kind string, key idem.Key, refers Refers) error {
	return (&ChunkSweeper{Kind: kind, Refers: refers, Only: key}).Finish(ctx, store)
}

// ChunkSweeper makes one pass over the chunks of a kind, and removes those that no record refers to any more: the record was deleted or has
// expired, or its attempt died. It writes nothing if there is nothing to remove.
type ChunkSweeper struct {
	Kind   string
	Refers Refers
	// Only, unless zero, limits the pass to the chunks of one key.
	Only idem.Key

	after string // the key up to which the pass is complete
}

// Finish completes the pass.
func (s *ChunkSweeper) Finish(ctx context.Context, store idem.Store) error {
	for {
		more, err := s.Step(ctx, store, math.MaxInt64)
		if err != nil || !more {
			return err
		}
	}
}

// Step continues the pass for about budget at most, and always advances. It keeps only its position, so the store may be closed or
// changed between steps.
func (s *ChunkSweeper) Step(ctx context.Context, store idem.Store, budget time.Duration) (more bool, err error) {
	orphans := removal{store: store}
	next, err := s.find(ctx, store, budget, &orphans)
	if err := errors.Join(err, orphans.flush(ctx)); err != nil {
		return false, fmt.Errorf("remove parts of a value: %w", err)
	}
	s.after = next
	return next != "", nil
}

// query includes expired chunks, because a scan would otherwise read any number of them without returning control.
func (s *ChunkSweeper) query() idem.Query {
	prefix := idem.Key{Scope: s.Kind, ID: mark}
	if s.Only != (idem.Key{}) {
		prefix.ID = keyPrefix(s.Only)
	}
	return idem.Query{Prefix: prefix.String(), After: s.after, Expired: true, OmitValues: true}
}

// find adds the unowned chunks of one scan to orphans. It returns the key after which to continue, or "" at the end.
func (s *ChunkSweeper) find(ctx context.Context, store idem.Store, budget time.Duration, orphans *removal) (next string, _ error) {
	var value scannedValue
	var began time.Time
	for chunk, err := range scan(ctx, store, s.query()) {
		readable := err == nil
		switch {
		case !readable && chunk.Key == (idem.Key{}):
			return "", err
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case next == "": // a server's first page may take the whole budget
			began = time.Now()
		case readable && time.Since(began) >= budget:
			return next, nil
		}
		unowned, err := s.judge(ctx, store, &value, chunk, readable)
		if err != nil {
			return "", err
		}
		if err := orphans.add(ctx, unowned); err != nil {
			return "", err
		}
		if _, n, _ := ParseChunkKey(chunk.Key); value.owned && n+1 >= seekAfter && !retry.OnServer(store) {
			return value.prefix + "~", nil // after all of its numbers
		}
		if readable { // a corrupt key may be out of order
			next = chunk.Key.String()
		}
	}
	return "", nil
}

// scannedValue is the value whose chunks a scan is passing.
type scannedValue struct {
	prefix        string
	judged, owned bool
	waiting       []idem.Record // corrupt chunks do not name their owner, so they wait for a readable one
}

// judge takes the next chunk of a scan, and returns the chunks that are now known to have no owner.
func (s *ChunkSweeper) judge(ctx context.Context, store idem.Store, v *scannedValue, chunk idem.Record, readable bool) (unowned []idem.Record, err error) {
	if prefix := valuePrefix(chunk.Key); prefix != v.prefix {
		*v = scannedValue{prefix: prefix}
	}
	if readable && !v.judged {
		v.owned, err = isOwned(ctx, store, chunk, func(rec idem.Record) bool {
			version, ok := s.Refers(rec)
			return ok && Chunks{s.Kind, rec.Key, version}.query().Prefix == v.prefix
		})
		if err != nil {
			return nil, err
		}
		v.judged = true
	}
	switch {
	case !v.judged:
		v.waiting = append(v.waiting, chunk)
	case !v.owned:
		unowned, v.waiting = append(v.waiting, chunk), nil
	}
	return unowned, nil
}

// valuePrefix returns what the keys of all chunks of the same value begin with.
func valuePrefix(chunk idem.Key) string {
	text := chunk.String()
	return text[:strings.LastIndex(text, mark)+len(mark)]
}

// isOwned reports whether a record refers to the value of a chunk, or may come to do so
// because its attempt still runs.
func isOwned(ctx context.Context, store idem.Store, chunk idem.Record, refers func(idem.Record) bool) (bool, error) {
	key, err := idem.ParseKey(chunk.Note)
	if err != nil {
		return false, nil //nolint:nilerror // it is damaged
	}
	rec, err := store.Get(ctx, key)
	switch {
	case errors.Is(err, idem.ErrNotFound):
		return false, nil
	case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat): // who mends it may want the value
		return true, nil
	case err != nil:
		return false, err
	case rec.State == idem.Processing:
		return !chunk.CreatedAt.Before(rec.StartedAt) && mayFinish(ctx, store, rec), nil
	}
	return refers(rec), nil
}

// mayFinish reports whether an attempt may yet record a result, or has done so since rec was read. An expired lease does not
// rule that out: a stalled owner still finishes unless its key is taken over.
func mayFinish(ctx context.Context, store idem.Store, rec idem.Record) bool {
	if l, ok := store.(idem.Liveness); !ok || l.Alive(proc.OfOwner(rec.Owner)) {
		return true
	}
	session, _ := remote.SessionTimeoutOf(proc.OfOwner(rec.Owner)) // the owner's, which may differ from ours
	if retry.OnServer(store) && idem.StoreNow(store).Before(rec.LeaseUntil.Add(2*retry.LimitFor(session))) {
		return true // an owner that only lost its connection is retrying its last chunk and its result
	}
	now, err := store.Get(ctx, rec.Key)
	return err != nil || now.Version != rec.Version
}

// removal deletes chunks in groups that share a sync.
type removal struct {
	store   idem.Store
	pending []idem.Record
}

func (r *removal) add(ctx context.Context, chunks []idem.Record) error {
	r.pending = append(r.pending, chunks...)
	if len(r.pending) < removedAtOnce {
		return nil
	}
	return r.flush(ctx)
}

// flush deletes the pending chunks even if ctx has ended, so that a caller with little time makes progress too.
func (r *removal) flush(ctx context.Context) error {
	errs := make([]error, len(r.pending))
	var all sync.WaitGroup
	for i, chunk := range r.pending {
		all.Go(func() { errs[i] = remove(context.WithoutCancel(ctx), r.store, chunk) })
	}
	all.Wait()
	r.pending = r.pending[:0]
	return cmp.Or(errs...)
}

// remove leaves a chunk that was written again since it was judged.
func remove(ctx context.Context, store idem.Store, chunk idem.Record) error {
	err := store.Delete(ctx, chunk.Key, chunk.Version)
	if errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat) {
		if s, ok := store.(*idem.BoltStore); ok {
			err = s.Discard(ctx, chunk.Key)
		}
	}
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict) {
		return nil
	}
	return err
}
