package table

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/stores/capability"
)

// coverage knows whether the unique column covers the rows that were written without it.
//
// A marker in the store names the column whose index is complete. It is written after the last
// index record, so a crash only repeats the scan. A table without a column removes the marker
// before its first write. Each table reads the marker once.
type coverage struct {
	store idem.Store // outside any transaction, because a transaction cannot scan
	ready atomic.Bool

	mu       sync.Mutex
	indexing *indexing // the run that is under way, or nil
}

// indexing is one run of indexRows.
type indexing struct {
	ended chan struct{}
	err   error
}

// coverageOn returns the coverage of a table on the store. A transaction shares that of the
// table's own file, which is own. For a new table, own is nil.
func coverageOn(store idem.Store, own *coverage) *coverage {
	records, inTx := capability.As[private.TxRecords](store)
	if !inTx {
		return &coverage{store: store}
	}
	file, usable := records.File()
	if !usable {
		return &coverage{store: store}
	}
	if own != nil {
		if ownFile, _ := capability.As[*idem.BoltStore](own.store); ownFile == file {
			return own
		}
	}
	return &coverage{store: file}
}

// prepare must succeed before a call writes a row's value or looks one up.
func (t *Table[T]) prepare(ctx context.Context) error {
	c := t.coverage
	if c.ready.Load() {
		return nil
	}
	marker, err := c.store.Get(ctx, t.markerKey())
	switch {
	case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt):
		marker, err = idem.Record{}, nil
	case err != nil:
		return err
	}
	switch {
	case string(marker.Value) == t.markerValue():
	case t.of == nil:
		err = removeMarker(ctx, c.store, marker)
	default:
		err = t.awaitIndex(ctx, marker)
	}
	if err == nil {
		c.ready.Store(true)
	}
	return err
}

func (s *settings[T]) markerKey() idem.Key { return idem.Key{Scope: kind.TableIndexed, ID: s.scope} }

// markerValue is empty if the table needs no marker.
func (s *settings[T]) markerValue() string {
	if s.of == nil {
		return ""
	}
	return fmt.Sprintf(`{"column":%q}`, s.column) // a name has nothing that JSON escapes otherwise
}

// removeMarker succeeds also if another process has changed the marker first.
func removeMarker(ctx context.Context, store idem.Store, marker idem.Record) error {
	if err := raced(store.Delete(ctx, marker.Key, marker.Version)); !errors.Is(err, errRaced) {
		return err
	}
	return nil
}

// awaitIndex starts a run unless one is under way, and waits for it. The run outlives ctx, or
// callers with short deadlines would never get a large table indexed. old is the marker of another
// column, or zero.
func (t *Table[T]) awaitIndex(ctx context.Context, old idem.Record) error {
	c := t.coverage
	c.mu.Lock()
	if c.ready.Load() { // a run has ended since the marker was read
		c.mu.Unlock()
		return nil
	}
	if c.indexing == nil {
		c.indexing = &indexing{ended: make(chan struct{})}
		go t.runIndexing(context.WithoutCancel(ctx), c.indexing, old)
	}
	run := c.indexing
	c.mu.Unlock()

	var err error
	select {
	case <-run.ended:
		err = run.err
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("index the existing rows by their %s: %w", t.column, err)
	}
	return nil
}

func (t *Table[T]) runIndexing(ctx context.Context, run *indexing, old idem.Record) {
	c := t.coverage
	defer close(run.ended)
	run.err = t.indexer().indexRows(ctx)
	if run.err == nil {
		t.writeMarker(ctx, old)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready.Store(run.err == nil)
	c.indexing = nil
}

// writeMarker ignores a failure, as in a read-only or full store: the next process then scans again.
// The marker has no dates, so that an import finds those of two stores equal.
func (t *Table[T]) writeMarker(ctx context.Context, old idem.Record) {
	marker := idem.Record{
		Key: t.markerKey(), State: idem.Completed, Kind: kind.TableIndexed,
		Value: []byte(t.markerValue()), ExpiresAt: expiry.Forever,
	}
	if old.Version == 0 {
		_, _ = t.coverage.store.Create(ctx, marker)
		return
	}
	_, _ = t.coverage.store.Swap(ctx, old.Version, marker)
}
