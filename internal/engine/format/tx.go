package format

import (
	"errors"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// Tx is a write transaction of a store's file.
type Tx struct {
	Raw  *bolt.Tx
	Root pagewalk.Bucket // as the transaction found it
	Tree Tree
	Now  time.Time
	// State and Meta are stored when the transaction's function has returned.
	State *State
	Meta  Meta
	// HasKeyCounts is set once the transaction has added to the counts of keys.
	HasKeyCounts bool
}

// NewTx opens the tree for writing. keys learns of every key that is put there.
func NewTx(raw *bolt.Tx, s *State, meta Meta, runs run.Set, keys *TreeKeys, now time.Time) *Tx {
	root := checked.Root(raw)
	root.Remember()
	t := Tree{Items: checked.Open(raw, BucketTree), Expiry: checked.Open(raw, BucketExpiry), Counts: openNotes(raw), state: s, Keys: keys, now: now}
	t.Items.Trust, t.Items.Committed.Owns = ReadTree(root, runs).keyIntact, runs.OnlyTreeReaches
	t.Items.Load = new(checked.Load)
	t.unindexed = make(map[string]int64)
	t.Expiry.Raw.FillPercent = IndexFill
	return &Tx{Raw: raw, Root: root, Tree: t, Now: now, State: s, Meta: meta}
}

// MarkAbandoned must be called by a transaction that removes the tree, its index or a table without freeing its pages. They look like
// those below a corrupt branch, so a survey would take their items for current ones.
func (tx *Tx) MarkAbandoned() { tx.Meta.Set(MetaAbandoned, []byte{1}) }

func putOrDelete(b *checked.Bucket, key, value []byte) error {
	if value == nil {
		return b.Delete(key)
	}
	return b.Put(key, value)
}

// Pages returns how many stored pages the transaction has changed so far.
func (tx *Tx) Pages() int64 {
	stats := tx.Raw.Stats()
	return stats.GetNodeCount()
}

// EndsBefore reports whether a transaction whose work can be divided should leave a key of the tree to the next one. The keys must
// come in order. See checked.Load.
func (tx *Tx) EndsBefore(key []byte) bool { return tx.Tree.Items.Load.EndsBefore(key) }

// ErrDivide rolls back a transaction that cannot end where EndsBefore specifies. Its caller makes the changes in smaller ones.
var ErrDivide = errors.New("too much for one transaction")
