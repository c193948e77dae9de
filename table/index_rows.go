package table

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"

	"github.com/idembolt/idem"
)

// indexWriters is how many index records are written concurrently, so that they share commits.
const indexWriters = 16

// indexer returns the table that runs indexRows. A row on which the column's function panics has no
// value for it, because one old row must not end the process.
func (t *Table[T]) indexer() *Table[T] {
	indexer := &Table[T]{store: t.coverage.store, settings: t.settings}
	indexer.of = func(value T) string {
		defer func() { _ = recover() }() // a call for that row still panics
		return t.of(value)
	}
	return indexer
}

// indexRows adds every row to the index record of its value. It changes no row, and is safe
// alongside other writers and other runs. It skips what cannot be read, because every call that
// needs such a record fails anyway.
func (t *Table[T]) indexRows(ctx context.Context) error {
	indexed, err := t.scanIndex(ctx)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var writers sync.WaitGroup
	slots := make(chan struct{}, indexWriters)
	for rec, err := range t.store.Scan(ctx, idem.Query{Prefix: t.scope + "/"}) {
		if err != nil && rec.Key == (idem.Key{}) {
			fail(err)
			break
		}
		row, readErr := t.read(rec)
		if err != nil || readErr != nil || row.taken == "" ||
			indexed[pairOf(t.indexKey(row.taken), rec.Key.ID)] >= rec.ExpiresAt.UnixMicro() {
			continue
		}
		slots <- struct{}{}
		writers.Go(func() {
			defer func() { <-slots }()
			if err := t.indexRow(ctx, row); err != nil && !unreadable(err) {
				fail(err)
			}
		})
	}
	writers.Wait()
	return context.Cause(ctx)
}

// pair is a digest of an index record's key and a row that it names.
type pair [16]byte

func pairOf(index idem.Key, row string) pair {
	sum := sha256.Sum256([]byte(index.ID + row))
	return pair(sum[:])
}

// scanIndex returns until when, in microseconds, each row is indexed. It spares a table whose index
// is complete one read per row.
func (t *Table[T]) scanIndex(ctx context.Context) (map[pair]int64, error) {
	indexed := make(map[pair]int64)
	for rec, err := range t.store.Scan(ctx, idem.Query{Prefix: t.indexKey("").Scope + "/"}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return nil, err
		}
		x, readErr := readIndex(rec)
		if err != nil || readErr != nil {
			continue
		}
		for _, id := range x.rows() {
			indexed[pairOf(rec.Key, id)] = rec.ExpiresAt.UnixMicro()
		}
	}
	return indexed, nil
}

// indexRow makes the index record of a row's value name the row, for as long as the row is kept. If
// the row has changed since the scan, the name means nothing.
func (t *Table[T]) indexRow(ctx context.Context, row *stored[T]) error {
	for {
		x, err := t.loadIndex(ctx, row.taken)
		if err != nil {
			return err
		}
		if x.names(row.rec.Key.ID) {
			err = t.prolong(ctx, x, row.rec.ExpiresAt)
		} else {
			err = t.join(ctx, x, row)
		}
		if !errors.Is(err, errRaced) {
			return err
		}
	}
}

// join adds the row to an index record, and drops the names that mean nothing.
func (t *Table[T]) join(ctx context.Context, x index, row *stored[T]) error {
	var ids []string
	for _, id := range x.rows() {
		other, err := t.load(ctx, t.key(id))
		if err != nil && !unreadable(err) {
			return err
		}
		if err != nil || other.taken == row.taken || other.body.Pending == x.body.Token {
			ids = append(ids, id)
		}
	}
	rec, err := x.naming(append(ids, row.rec.Key.ID), idem.StoreNow(t.store))
	if err != nil {
		return err
	}
	if rec.ExpiresAt.Before(row.rec.ExpiresAt) {
		rec.ExpiresAt = row.rec.ExpiresAt
	}
	_, err = t.put(ctx, x.rec, rec)
	return err
}

// unreadable reports whether an error concerns the content of one record, and not the store.
func unreadable(err error) bool {
	return slices.ContainsFunc([]error{ErrForeign, idem.ErrUndecodable, idem.ErrCorrupt, idem.ErrFormat},
		func(cause error) bool { return errors.Is(err, cause) })
}
