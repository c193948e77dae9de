package runlog

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/chunks"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/runvalue"
)

// Amend replaces a record by a copy that may expire later. Its chunks are extended first, so that no record outlives
// its result. rec must have its value. The errors are those of Swap.
func Amend(ctx context.Context, store idem.Store, rec idem.Record, expires time.Time) (idem.Record, error) {
	if value, large := chunksOf(&rec); large && expires.After(rec.ExpiresAt) {
		if err := value.Extend(ctx, store, expires.Add(StoringTime)); err != nil {
			return idem.Record{}, err
		}
	}
	rec.ExpiresAt = expires
	return store.Swap(ctx, rec.Version, rec)
}

// chunksOf returns the chunks that hold the output of a run or the body of a response, if there are any.
func chunksOf(rec *idem.Record) (chunks.Value, bool) {
	if version, large := runvalue.RefersToOutput(*rec); large {
		return OutputOf(rec.Key, version), true
	}
	var response idemhttp.Response
	large := response.UnmarshalBinary(rec.Value) == nil && response.Omitted == idemhttp.InChunks
	return chunks.Value{Kind: kind.HTTPChunk, Key: rec.Key, Version: response.ChunkSet}, large
}
