// Package transfer declares what export and import move in addition to records: the application's buckets and the lost ranges.
// The JSON forms are part of the admin API and of the export format.
package transfer

import (
	"context"
	"time"
)

// MaxJSON is more than the JSON of the largest entry that a transaction can write.
const MaxJSON = 96 << 20

// Store is a file, or the service that has it open.
type Store interface {
	Inventory(context.Context) (Inventory, error)
	// Merge commits the entries and sequences of a batch atomically, and returns what it found for each entry.
	Merge(context.Context, Batch) ([]Found, error)
}

// Inventory lists what a store has in addition to records.
type Inventory struct {
	File    bool     `json:"file"` // the store accepts a Batch
	Buckets []Bucket `json:"buckets,omitempty"`
	Lost    []byte   `json:"lost,omitempty"` // the lost ranges in their stored form
	// Withheld reports that the store has buckets, which the service does not serve.
	Withheld bool `json:"buckets_withheld,omitempty"`
}

// Bucket is a bucket and the last number that Append has issued in it.
type Bucket struct {
	Name     []byte `json:"name"`
	Sequence uint64 `json:"sequence"`
}

// Entry is a key of a bucket and its value.
type Entry struct {
	Bucket []byte `json:"bucket"`
	Key    []byte `json:"key"`
	Value  []byte `json:"value"`
	// Replace lets Merge overwrite a different value.
	Replace bool `json:"replace,omitempty"`
}

// Batch is a part of an import.
type Batch struct {
	DryRun  bool    `json:"dry_run,omitempty"` // only compare the entries
	Entries []Entry `json:"entries,omitempty"`
	// Buckets are created, and their sequences raised.
	Buckets []Bucket `json:"buckets,omitempty"`
	// Unused names buckets whose sequence must still be zero.
	Unused [][]byte `json:"unused,omitempty"`
	Lost   []byte   `json:"lost,omitempty"` // ranges to add
}

// OnlyLost reports whether the batch has lost ranges and nothing else.
func (b *Batch) OnlyLost() bool {
	return len(b.Lost) > 0 && len(b.Entries)+len(b.Buckets)+len(b.Unused) == 0
}

// Found is what a store had under the key of an entry.
type Found string

// The values of Found.
const (
	Absent    Found = "absent"
	Same      Found = "same"
	Different Found = "different"
)

// Frame is one item of a dump. Exactly one field is set.
type Frame struct {
	Record *Record `json:"record,omitempty"`
	Entry  *Entry  `json:"entry,omitempty"`
	Bucket *Bucket `json:"bucket,omitempty"`
}

// Record is a record and its statistics. Stored is nil if the record is unreadable.
type Record struct {
	Key                []byte    `json:"key"`
	Stored             []byte    `json:"stored,omitempty"`
	Replays            uint64    `json:"replays,omitempty"`
	LastReplayAt       time.Time `json:"last_replay_at,omitzero"`
	Mismatches         uint64    `json:"mismatches,omitempty"`
	DistinctMismatches int       `json:"distinct_mismatches,omitempty"`
}
