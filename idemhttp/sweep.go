package idemhttp

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
)

// ChunkKind is the kind of the records that hold parts of a body, which is too large
// for the record of its key. Whoever lists keys leaves them out.
const ChunkKind = "http.chunk"

// Sweep removes the bodies that no record refers to any more. A response body that is
// too large for its record is in records of its own, see MaxStored; Sweep removes them
// once that record was purged or has expired, or if the service was killed before it
// had finished it. It writes nothing if there are none.
//
// A guard that idem.Open has made does this about once a minute while a middleware of
// this package works on it. Others call it after they have deleted records of kind
// "http". If ctx ends, what was not removed yet stays for the next call.
func Sweep(ctx context.Context, store idem.Store) error {
	return result.SweepChunks(ctx, store, ChunkKind, func(rec idem.Record) (uint64, bool) {
		var r Response
		err := r.UnmarshalBinary(rec.Value)
		return r.ChunkSet, err == nil && r.Omitted == InChunks
	})
}

// newChunks returns where the response of an attempt goes if it is large, or nil. They
// are kept for longer than the record that refers to them, unless the handler outlasts
// its context: then repeats are told that the response was not kept.
func (m *middleware) newChunks(a *idem.Attempt) *result.ChunkWriter {
	if m.keep == Never || m.maxStored <= int64(m.maxResponse) {
		return nil
	}
	return result.NewChunkWriter(m.guard.Store(), bodyOf(a.Key(), a.Version()), m.maxStored, m.handlerTimeout+idem.Internal.Lifetime(a))
}

// bodyOf names the chunks of the body that an attempt has sent.
func bodyOf(key idem.Key, version uint64) result.Chunks {
	return result.Chunks{Kind: ChunkKind, Key: key, Version: version}
}
