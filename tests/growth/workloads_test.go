//go:build unix && !race

// Package growth_test checks that large transactions and long lists cost time in proportion to
// their size. Its tests measure the whole process, so none of them is parallel. The race detector
// would distort what they measure.
package growth_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/saga"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// site is a new store, and the number of rows for a workload.
type site struct {
	testing.TB
	guard *idem.Guard
	store *idem.BoltStore
	rows  int
}

func newSite(t testing.TB, rows int) site {
	t.Helper()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	store, err := g.BoltStore()
	require.NoError(t, err)
	return site{t, g, store, rows}
}

// eachRow calls fn for every row in one transaction.
func (s site) eachRow(fn func(tx *idem.Tx, i int) error) {
	s.Helper()
	require.NoError(s, s.store.Update(s.Context(), func(tx *idem.Tx) (err error) {
		for i := 0; i < s.rows && err == nil; i++ {
			err = fn(tx, i)
		}
		return err
	}))
}

// id returns a different ID for each row, in no order.
func id(i int) string { return fmt.Sprintf("%08x", uint32(i)*0x9E3779B1) }

var price = []byte("12.50")

// workloads have a number of rows, an optional preparation, and the work that is measured.
var workloads = []struct {
	name         string
	rows         int
	prepare, run func(site)
}{
	{"Put", 10_000, nil, put},
	{"Put again", 10_000, put, put},
	{"Delete", 10_000, put, deleteKeys},
	{"a bucket per row", 5_000, nil, putInOwnBuckets},
	{"Range after Put", 2_000, nil, rangeAfterPut},
	{"first of a Range after Put", 2_000, nil, firstAfterPut},
	{"first of a Range after Delete", 1_000, put, deleteFirst},
	{"import of a bucket", 10_000, nil, importBucket},
	{"outbox", 5_000, nil, appendEvents},
	{"table", 10_000, nil, insertRows},
	{"table with a unique column", 3_000, nil, insertUniqueRows},
	{"Import of a table", 1_000, nil, importRows},
	{"index of rows with one value", 300, insertRows, indexRows},
	{"fsm", 5_000, nil, startInstances},
	{"token", 5_000, nil, issueTokens},
	{"steps", idem.MaxSteps / 10, nil, takeSteps},
}

func put(s site) {
	s.eachRow(func(tx *idem.Tx, i int) error { return tx.Bucket("b").Put([]byte(id(i)), price) })
}

func deleteKeys(s site) {
	s.eachRow(func(tx *idem.Tx, i int) error { return tx.Bucket("b").Delete([]byte(id(i))) })
}

func putInOwnBuckets(s site) {
	s.eachRow(func(tx *idem.Tx, i int) error { return tx.Bucket(id(i)).Put([]byte("k"), price) })
}

// first returns the first key in an interval.
func first(b *idem.Bucket, from, to []byte) ([]byte, error) {
	for p, err := range b.Range(from, to) {
		return p.Key, err
	}
	return nil, errors.New("the interval is empty")
}

func rangeAfterPut(s site) {
	s.eachRow(func(tx *idem.Tx, i int) error {
		b, key := tx.Bucket("b"), []byte(id(i))
		written := b.Put(key, price)
		_, err := first(b, key, key)
		return errors.Join(written, err)
	})
}

func firstAfterPut(s site) {
	s.eachRow(func(tx *idem.Tx, i int) error {
		written := tx.Bucket("b").Put([]byte(id(i)), price)
		_, err := first(tx.Bucket("b"), nil, nil)
		return errors.Join(written, err)
	})
}

func deleteFirst(s site) {
	s.eachRow(func(tx *idem.Tx, _ int) error {
		key, err := first(tx.Bucket("b"), nil, nil)
		return errors.Join(err, tx.Bucket("b").Delete(key))
	})
}

func importBucket(s site) {
	var in transfer.Batch
	for i := range s.rows {
		in.Entries = append(in.Entries, transfer.Entry{Bucket: []byte("b"), Key: []byte(id(i)), Value: price})
	}
	_, err := idem.Internal.Engine(s.store).Merge(s.Context(), in)
	require.NoError(s, err)
}

func appendEvents(s site) {
	box, err := outbox.New(s.store)
	require.NoError(s, err)
	events := make([]outbox.Event, s.rows)
	for i := range events {
		events[i] = outbox.Event{AggregateType: "order", AggregateID: id(i), Type: "paid", Payload: price}
	}
	require.NoError(s, s.store.Update(s.Context(), func(tx *idem.Tx) error { return box.Append(tx, events...) }))
}

func (s site) table(opts ...table.Option) *table.Table[string] {
	orders, err := table.New[string](s.store, "orders", append(opts, table.WithRetention(time.Hour))...)
	require.NoError(s, err)
	return orders
}

func (s site) insert(orders *table.Table[string]) {
	s.eachRow(func(tx *idem.Tx, i int) error {
		_, err := orders.On(tx.Records()).Insert(s.Context(), id(i), id(i))
		return err
	})
}

func insertRows(s site) { s.insert(s.table()) }

func insertUniqueRows(s site) {
	s.insert(s.table(table.WithUnique("number", func(v string) string { return v })))
}

func importRows(s site) {
	_, err := s.table().Import(s.Context(), func(yield func(string, string) bool) {
		for i := range s.rows {
			if !yield(id(i), "open") {
				return
			}
		}
	})
	require.NoError(s, err)
}

func indexRows(s site) {
	_, err := s.table(table.WithUnique("number", func(string) string { return "none" })).GetBy(s.Context(), "other")
	require.ErrorIs(s, err, idem.ErrNotFound)
}

func startInstances(s site) {
	m, err := fsm.New(s.store, "orders", fsm.Definition{Initial: "open", Transitions: map[string][]string{"open": nil}},
		fsm.WithRetention(time.Hour))
	require.NoError(s, err)
	s.eachRow(func(tx *idem.Tx, i int) error {
		_, err := m.On(tx.Records()).Start(s.Context(), id(i))
		return err
	})
}

func issueTokens(s site) {
	tokens, err := token.New(s.store, "forms")
	require.NoError(s, err)
	s.eachRow(func(tx *idem.Tx, i int) error {
		_, err := tokens.On(tx.Records()).Issue(s.Context(), id(i))
		return err
	})
}

func takeSteps(s site) {
	work := saga.Func(func(ctx context.Context, steps *saga.Saga) (n int, err error) {
		for i := 0; i < s.rows && err == nil; i++ {
			n, err = saga.Step(ctx, steps, id(i), func(context.Context) (int, error) { return i, nil }, nil)
		}
		return n, err
	})
	_, err := idem.Do(s.Context(), s.guard, idem.Key{Scope: "order", ID: "1"}, nil, work)
	require.NoError(s, err)
}
