package rules

import "time"

// ChunkProgress is how far idem.Internal.Amend has extended the chunks of one record. The zero value means that it has not begun.
type ChunkProgress struct {
	Version   uint64    // of the record; a file issues each version once
	ExpiresAt time.Time // that the record will get
	After     string    // the key of the last chunk that outlives it
	Until     time.Time // when that chunk expires
}
