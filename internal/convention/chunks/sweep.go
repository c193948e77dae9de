package chunks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/procid"
	"github.com/idembolt/idem/internal/remote/liveness"
	"github.com/idembolt/idem/internal/retry"
)

// Sweep removes the chunks of a kind that no record refers to any more: it was deleted
// or has expired, or its attempt died before it was written. refers returns the version
// by which a finished record refers to its value, or false if it has none in chunks.
// Sweep writes nothing if there is nothing to remove. If ctx ends, the rest stays for the
// next call.
func Sweep(ctx context.Context, store idem.Store, kind string, refers func(idem.Record) (version uint64, ok bool)) error {
	return sweep(ctx, store, kind, mark, refers)
}

// SweepKey removes the chunks of one key that Sweep would remove, those of all its attempts.
func SweepKey(ctx context.Context, store idem.Store, kind string, key idem.Key, refers func(idem.Record) (version uint64, ok bool)) error {
	return sweep(ctx, store, kind, keyPrefix(key), refers)
}

func sweep(ctx context.Context, store idem.Store, kind, prefix string, refers func(idem.Record) (version uint64, ok bool)) error {
	for after := ""; ; {
		firsts, err := next(ctx, store, idem.Key{Scope: kind, ID: prefix}, after)
		if err != nil || len(firsts) == 0 {
			return err
		}
		for _, chunk := range firsts {
			value := valuePrefix(chunk.Key)
			owned, err := isOwned(ctx, store, chunk, func(rec idem.Record) bool {
				version, ok := refers(rec)
				return ok && Value{kind, rec.Key, version}.query().Prefix == value
			})
			if err == nil && !owned {
				err = removeAll(ctx, store, value)
			}
			if err != nil {
				return fmt.Errorf("remove parts of a value: %w", err)
			}
			after = value + "~" // behind all of its numbers
		}
	}
}

// valuePrefix returns what the keys of all chunks of the same value begin with.
func valuePrefix(chunk idem.Key) string {
	text := chunk.String()
	return text[:strings.LastIndex(text, mark)+len(mark)]
}

// next returns the first readable chunk, without its bytes, of each of the next values with a prefix.
func next(ctx context.Context, store idem.Store, prefix idem.Key, after string) (firsts []idem.Record, _ error) {
	limit := 1 // in a file, seeking past a value is cheaper than reading its other chunks
	if retry.OnServer(store) {
		limit = 256 // a server sends a whole page for each scan
	}
	last := ""
	for rec, err := range scan(ctx, store, idem.Query{Prefix: prefix.String(), After: after, OmitValues: true}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return nil, err
		}
		if err != nil || valuePrefix(rec.Key) == last { // a corrupt or lost chunk does not name its owner
			continue
		}
		if firsts, last = append(firsts, rec), valuePrefix(rec.Key); len(firsts) == limit {
			break
		}
	}
	return firsts, nil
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
	if l, ok := store.(idem.Liveness); !ok || l.Alive(procid.OfOwner(rec.Owner)) {
		return true
	}
	session, _ := liveness.TimeoutOf(procid.OfOwner(rec.Owner)) // the owner's, which may differ from ours
	if retry.OnServer(store) && idem.StoreNow(store).Before(rec.LeaseUntil.Add(2*retry.LimitFor(session))) {
		return true // an owner that only lost its connection is retrying its last chunk and its result
	}
	now, err := store.Get(ctx, rec.Key)
	return err != nil || now.Version != rec.Version
}

// removedAtOnce is how many chunks share a sync when they are removed. What was begun with
// them is ended although ctx ends, so that a caller with little time gets on, too.
const removedAtOnce = 16

// removeAll removes the chunks of a value.
func removeAll(ctx context.Context, store idem.Store, prefix string) error {
	begun := context.WithoutCancel(ctx)
	for after := ""; ; {
		some, err := few(begun, store, idem.Query{Prefix: prefix, After: after, OmitValues: true})
		if err != nil || len(some) == 0 {
			return err
		}
		errs := make([]error, len(some))
		var all sync.WaitGroup
		for i, c := range some {
			all.Go(func() { errs[i] = remove(begun, store, c) })
		}
		all.Wait()
		if err := errors.Join(append(errs, context.Cause(ctx))...); err != nil {
			return err
		}
		after = some[len(some)-1].Key.String()
	}
}

// few returns the first removedAtOnce records of a query. A damaged one has only its key.
func few(ctx context.Context, store idem.Store, q idem.Query) (some []idem.Record, err error) {
	for rec, err := range scan(ctx, store, q) {
		if err != nil && rec.Key == (idem.Key{}) {
			return nil, err
		}
		if some = append(some, rec); len(some) == removedAtOnce {
			break
		}
	}
	return some, nil
}

func remove(ctx context.Context, store idem.Store, chunk idem.Record) error {
	err := store.Delete(ctx, chunk.Key, chunk.Version)
	if errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat) {
		if s, ok := store.(*idem.BoltStore); ok {
			err = s.Discard(ctx, chunk.Key)
		}
	}
	if errors.Is(err, idem.ErrNotFound) {
		return nil
	}
	return err
}
