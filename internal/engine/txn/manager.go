// Package txn has optimistic transactions over items and the application's buckets, and copies those buckets for export and import.
package txn

import (
	"context"
	"sync"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/view"
)

// pairOverhead is what a key and its value count towards MaxTxBytes in addition to their bytes.
const pairOverhead = 64

// Write has plan stage changes of about size bytes in a batch for the file, and returns when that is durable. plan may run again.
type Write func(ctx context.Context, size int, plan func(*batch.Batch) error) error

// Manager starts the transactions of one store.
type Manager struct {
	r     *view.Reader
	write Write
	txs   transactions
}

// NewManager returns a manager that commits through write. If that is nil, the store is read-only.
func NewManager(r *view.Reader, write Write) *Manager { return &Manager{r: r, write: write} }

// Committing must be called before a batch is committed to the file, and its result once the commit is visible.
func (m *Manager) Committing(writes []batch.BucketWrite) (visible func()) {
	t := &m.txs
	t.mu.Lock()
	defer t.mu.Unlock()
	t.started++
	if t.last == nil {
		t.last = make(map[string]uint64)
	}
	commit := t.started
	for _, w := range writes {
		t.last[w.Bucket] = commit
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.published = commit
	}
}

// transactions remember which buckets were written when, so that most reads need
// not be made again to know that they are still true.
type transactions struct {
	mu        sync.Mutex
	started   uint64
	published uint64
	last      map[string]uint64 // by bucket: the newest commit that was started
}

func (t *transactions) began() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.published
}

// untouched reports whether a bucket was not written since.
func (t *transactions) untouched(bucket string, began uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last[bucket] <= began
}
