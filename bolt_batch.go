package idem

import (
	"context"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine"
)

// applier makes the writes of a BoltStore: its engine, or one batch of it.
type applier interface {
	Apply(context.Context, engine.Op) (version uint64, current []byte, err error)
}

// batchedStore is described at door.Batched.
type batchedStore struct {
	*BoltStore
	batch  *engine.Batch
	chunks *rules.ChunkProgress
}

// Batched returns a view of the store whose Get, Create, Swap and Delete go to a batch of its
// engine. Get omits the counts of a record, and Scan does not see the batch.
//
// If the batch fills up among the chunks of a value, Amend returns engine.ErrBatchFull and leaves
// its position in chunks. Once that batch has committed, the same call continues in another one,
// even on another opening of the file.
func (door) Batched(s *BoltStore, batch *engine.Batch, chunks *rules.ChunkProgress) Store {
	return &batchedStore{s, batch, chunks}
}

// Get implements Store. The record has no counts.
func (s *batchedStore) Get(ctx context.Context, key Key) (rec Record, err error) {
	if err := key.Validate(); err != nil {
		return Record{}, err // its text form could be that of a valid key
	}
	text := key.appendText(nil)
	value, err := s.batch.Get(ctx, text)
	if value != nil && err == nil {
		rec, err = decodeRecord(text, value, true)
	}
	switch {
	case err != nil:
		return Record{}, s.err(err)
	case rec.State == 0 || !s.live(&rec):
		return Record{}, ErrNotFound
	}
	return rec, nil
}

// Create implements Store.
func (s *batchedStore) Create(ctx context.Context, rec Record) (Record, error) {
	return s.put(ctx, s.batch, &rec, engine.Absent(), false)
}

// Swap implements Store.
func (s *batchedStore) Swap(ctx context.Context, version uint64, rec Record) (Record, error) {
	return s.put(ctx, s.batch, &rec, engine.At(version), false)
}

// Delete implements Store.
func (s *batchedStore) Delete(ctx context.Context, key Key, version uint64) error {
	return s.remove(ctx, s.batch, key, version)
}

// chunkProgress returns how far the chunks of rec have been extended. Only a batch continues where an earlier one stopped, and only
// if the record has not changed since.
func chunkProgress(ctx context.Context, s Store, rec *Record) *rules.ChunkProgress {
	start := rules.ChunkProgress{Version: rec.Version, ExpiresAt: rec.ExpiresAt}
	batched, ok := s.(*batchedStore)
	if !ok {
		return &start
	}
	if batched.chunks.Version != rec.Version || !batched.hasLastChunk(ctx) {
		*batched.chunks = start
	}
	return batched.chunks
}

// hasLastChunk reports whether the last extended chunk is still extended. A restore between two batches undoes the progress
// without changing the version of the record.
func (s *batchedStore) hasLastChunk(ctx context.Context) bool {
	last, err := s.BoltStore.Get(ctx, storedKey([]byte(s.chunks.After)))
	return err == nil && !last.ExpiresAt.Before(s.chunks.Until)
}
