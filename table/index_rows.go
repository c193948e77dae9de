package table

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// indexWriters is how many index records are written concurrently, so that they share commits.
const indexWriters = 16

// indexer returns the table that runs indexRows.
func (t *Table[T]) indexer() *Table[T] {
	return &Table[T]{store: t.coverage.store, settings: t.settings, isIndexer: true}
}

// indexRows adds every row to the index record of its value. It changes no row, and is safe
// alongside other writers and other runs. It skips what cannot be read, because every call that
// needs such a record fails anyway.
func (t *Table[T]) indexRows(ctx context.Context) error {
	indexed, err := t.scanIndex(ctx)
	if err != nil {
		return err
	}
	// Each write reads all rows that its record names, so the repeats of a value share one write.
	seen, repeats := make(map[pair]bool), make(map[string]group)
	w := t.newIndexWriter(ctx)
	defer w.running.Wait() // after a panic
	defer w.fail(nil)
	for rec, err := range t.store.Scan(w.ctx, idem.Query{Prefix: t.scope + "/"}) {
		if err != nil && rec.Key == (idem.Key{}) {
			w.fail(err)
			break
		}
		if w.ctx.Err() != nil {
			break
		}
		row, readErr := t.read(rec)
		if err != nil || readErr != nil || row.taken == "" {
			continue
		}
		key := t.indexKey(row.taken)
		switch value := pairOf(key, ""); {
		case indexed[pairOf(key, rec.Key.ID)] >= rec.ExpiresAt.UnixMicro():
		case seen[value]:
			repeats[row.taken] = repeats[row.taken].with(rec)
		default:
			seen[value] = true
			w.start(row.taken, group{}.with(rec))
		}
	}
	w.running.Wait()
	for value, rows := range repeats {
		w.start(value, rows)
	}
	w.running.Wait()
	return context.Cause(w.ctx)
}

// group is rows that have one value.
type group struct {
	ids   []string
	until time.Time // when the last of them expires
}

func (g group) with(row idem.Record) group {
	g.ids = append(g.ids, row.Key.ID)
	if g.until.Before(row.ExpiresAt) {
		g.until = row.ExpiresAt
	}
	return g
}

// indexWriter writes index records concurrently, until one fails.
type indexWriter[T any] struct {
	table   *Table[T]
	ctx     context.Context
	fail    context.CancelCauseFunc
	running sync.WaitGroup
	slots   chan struct{}
}

func (t *Table[T]) newIndexWriter(ctx context.Context) *indexWriter[T] {
	w := &indexWriter[T]{table: t, slots: make(chan struct{}, indexWriters)}
	w.ctx, w.fail = context.WithCancelCause(ctx)
	return w
}

func (w *indexWriter[T]) start(value string, rows group) {
	w.slots <- struct{}{}
	w.running.Go(func() {
		defer func() { <-w.slots }()
		contain(func() error { return w.table.indexGroup(w.ctx, value, rows) }, func(err error) {
			if err != nil && !unreadable(err) {
				w.fail(err)
			}
		})
	})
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

// indexGroup makes the index record of a value name the rows, for as long as they are kept. If a
// row has changed since the scan, its name means nothing.
func (t *Table[T]) indexGroup(ctx context.Context, value string, rows group) error {
	for {
		x, err := t.loadIndex(ctx, value)
		if err != nil {
			return err
		}
		if unnamed := x.lacks(rows.ids); len(unnamed) == 0 {
			err = t.prolong(ctx, x, rows.until)
		} else {
			err = t.join(ctx, x, value, group{unnamed, rows.until})
		}
		if !errors.Is(err, errRaced) {
			return err
		}
	}
}

// lacks returns those of the IDs that the record does not name.
func (x *index) lacks(ids []string) []string {
	named := make(map[string]bool)
	for _, id := range x.rows() {
		named[id] = true
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return named[id] })
}

// join adds the rows to the index record of a value, and drops the names that mean nothing.
func (t *Table[T]) join(ctx context.Context, x index, value string, rows group) error {
	var ids []string
	for _, id := range x.rows() {
		other, err := t.load(ctx, t.key(id))
		if err != nil && !unreadable(err) {
			return err
		}
		if err != nil || other.taken == value || other.body.Pending == x.body.Token {
			ids = append(ids, id)
		}
	}
	rec, err := x.naming(append(ids, rows.ids...), idem.StoreNow(t.store))
	if err != nil {
		return err
	}
	if rec.ExpiresAt.Before(rows.until) {
		rec.ExpiresAt = rows.until
	}
	_, err = t.put(ctx, x.rec, rec)
	return err
}

// unreadable reports whether an error concerns the content of one record, and not the store.
func unreadable(err error) bool {
	return slices.ContainsFunc([]error{ErrForeign, idem.ErrUndecodable, idem.ErrCorrupt, idem.ErrFormat},
		func(cause error) bool { return errors.Is(err, cause) })
}
