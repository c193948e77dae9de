package resolve

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/chunks"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/runvalue"
)

// Sweepers returns a sweeper for each kind of chunk that a deleted record can leave. The zero key stands for all records.
func Sweepers(only idem.Key) []*chunks.Sweeper {
	return []*chunks.Sweeper{
		{Kind: kind.HTTPChunk, Refers: refersToBody, Only: only},
		{Kind: kind.RunChunk, Refers: runvalue.RefersToOutput, Only: only},
	}
}

// refersToBody is the rule of idemhttp.Sweep.
func refersToBody(rec idem.Record) (version uint64, ok bool) {
	var r idemhttp.Response
	err := r.UnmarshalBinary(rec.Value)
	return r.ChunkSet, err == nil && r.Omitted == idemhttp.InChunks
}

// sweep removes the chunks of a record that was replaced or deleted.
func sweep(ctx context.Context, s idem.Store, old *idem.Record) {
	for _, sweeper := range Sweepers(old.Key) {
		if _, large := sweeper.Refers(*old); large {
			_ = sweeper.Finish(ctx, s) // what remains expires, or goes with the next compaction
		}
	}
}
