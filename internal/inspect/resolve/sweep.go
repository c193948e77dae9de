package resolve

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
)

// sweepers returns a sweeper for each kind of chunk that a deleted record can leave. The zero key
// stands for all records.
func sweepers(only idem.Key) []*result.ChunkSweeper {
	return []*result.ChunkSweeper{
		{Kind: kind.HTTPChunk, Refers: refersToBody, Only: only},
		{Kind: kind.RunChunk, Refers: result.RefersToOutput, Only: only},
	}
}

// refersToBody is the rule of idemhttp.Sweep.
func refersToBody(rec idem.Record) (version uint64, ok bool) {
	var r idemhttp.Response
	err := r.UnmarshalBinary(rec.Value)
	return r.ChunkSet, err == nil && r.Omitted == idemhttp.InChunks
}

// sweepStep is how long Sweep works at a stretch, so that a turn with a file can end in time.
const sweepStep = 125 * time.Millisecond

// Sweep removes the chunks that no record refers to: those of the given keys, or all if there are
// none. It gets the store from turns, which calls step until that fails or has no more to do, and
// may release the store between two calls.
func Sweep[S idem.Store](
	ctx context.Context, turns func(ctx context.Context, step func(S) (more bool, err error)) error, keys []idem.Key,
) error {
	var left []*result.ChunkSweeper
	for _, key := range keys {
		left = append(left, sweepers(key)...)
	}
	if len(keys) == 0 {
		left = sweepers(idem.Key{})
	}
	return turns(ctx, func(s S) (bool, error) {
		more, err := left[0].Step(ctx, s, sweepStep)
		if !more {
			left = left[1:]
		}
		return len(left) > 0, err
	})
}

// HasChunks reports whether a record refers to chunks.
func HasChunks(rec *idem.Record) bool {
	return slices.ContainsFunc(sweepers(rec.Key), func(s *result.ChunkSweeper) bool {
		_, refers := s.Refers(*rec)
		return refers
	})
}

// oneTurn gives Sweep a store that stays open.
func oneTurn(s idem.Store) func(context.Context, func(idem.Store) (bool, error)) error {
	return func(_ context.Context, step func(idem.Store) (bool, error)) error {
		for {
			more, err := step(s)
			if err != nil || !more {
				return err
			}
		}
	}
}
