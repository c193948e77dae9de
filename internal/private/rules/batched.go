package rules

import "time"

// ChunkProgress is how far private.Amend has extended the chunks of one record. The zero value means that it has not begun.
type ChunkProgress struct {
	Version   uint64    // of the record; a file issues each version once
	ExpiresAt time.Time // that the record will get
	After     string    // the key of the last chunk that outlives it
	Until     time.Time // when that chunk expires
}

// BatchedFunc is the type of private.Batched. The type parameters are always idem.BoltStore, engine.Batch and idem.Store.
type BatchedFunc[File, Batch, Store any] func(*File, *Batch, *ChunkProgress) Store

// batched holds a BatchedFunc, whose type arguments this package cannot import.
var batched any

// RegisterBatched is like RegisterAmend.
func RegisterBatched[File, Batch, Store any](f BatchedFunc[File, Batch, Store]) { batched = f }

// RegisteredBatched returns that function.
func RegisteredBatched[File, Batch, Store any]() BatchedFunc[File, Batch, Store] {
	return batched.(BatchedFunc[File, Batch, Store])
}
