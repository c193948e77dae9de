package table

import (
	"context"
	"errors"
	"fmt"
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
	store    idem.Store // outside any transaction, because a transaction cannot scan
	identity idem.Store // stands for store among the runs
	ready    atomic.Bool
}

func newCoverage(store idem.Store) *coverage {
	return &coverage{store: store, identity: comparableStore(store)}
}

// coverageOn returns the coverage of a table on the store. A transaction shares that of the
// table's own file, which is own. For a new table, own is nil.
func coverageOn(store idem.Store, own *coverage) *coverage {
	records, inTx := capability.As[private.TxRecords](store)
	if !inTx {
		return newCoverage(store)
	}
	file, usable := records.File()
	if !usable {
		return newCoverage(store)
	}
	if own != nil {
		if ownFile, _ := capability.As[*idem.BoltStore](own.store); ownFile == file {
			return own
		}
	}
	return newCoverage(file)
}

// prepare must succeed before a call writes a row's value or looks one up.
func (t *Table[T]) prepare(ctx context.Context) error {
	c := t.coverage
	if c.ready.Load() {
		return nil
	}
	marker, err := t.readMarker(ctx)
	if err != nil {
		return err
	}
	switch {
	case string(marker.Value) == t.markerValue():
	case t.of == nil:
		err = removeMarker(ctx, c.store, marker)
	default:
		err = t.awaitIndex(ctx)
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

// readMarker returns the zero record if there is no readable marker.
func (t *Table[T]) readMarker(ctx context.Context) (idem.Record, error) {
	marker, err := t.coverage.store.Get(ctx, t.markerKey())
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrCorrupt) {
		return idem.Record{}, nil
	}
	return marker, err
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
