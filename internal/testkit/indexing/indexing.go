// Package indexing checks, on any store, who owns the indexing of a table's old rows.
package indexing

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

// Open returns an empty store, and what closes it. The test's cleanup may close it again.
type Open func(*testing.T) (idem.Store, io.Closer)

// Run runs each rule on a new store.
func Run(t *testing.T, open Open) {
	for name, rule := range map[string]func(*testing.T, idem.Store, io.Closer){
		"ends at Close":           endsAtClose,
		"runs once":               runsOnce,
		"skips a row's panic":     skipsPanickingRow,
		"returns a store's panic": returnsPanicOfStore,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, closer := open(t)
			rule(t, store, closer)
		})
	}
}

// addRows writes the rows "0", "1" and so on without a unique column. Each is its own value.
func addRows(t *testing.T, store idem.Store, n int) {
	plain, err := table.New[string](store, "rows")
	require.NoError(t, err)
	for i := range n {
		_, err := plain.Insert(t.Context(), strconv.Itoa(i), strconv.Itoa(i))
		require.NoError(t, err)
	}
}

// lookUp makes a new Table whose column calls visit, and looks for a value that no row has.
func lookUp(ctx context.Context, store idem.Store, visit func()) error {
	rows, err := table.New[string](store, "rows", table.WithUnique("value", func(s string) string { visit(); return s }))
	if err == nil {
		_, err = rows.GetBy(ctx, "absent")
	}
	return err
}

func endsAtClose(t *testing.T, store idem.Store, closer io.Closer) {
	const rows = 50
	addRows(t, store, rows)
	var visits atomic.Int64
	began, result := make(chan struct{}), make(chan error, 1)
	go func() {
		result <- lookUp(t.Context(), store, func() {
			if visits.Add(1) == 1 {
				close(began)
			}
			time.Sleep(200 * time.Millisecond)
		})
	}()
	<-began
	require.NoError(t, closer.Close())
	require.ErrorIs(t, <-result, idem.ErrClosed)
	require.Less(t, visits.Load(), int64(rows))
}

func runsOnce(t *testing.T, store idem.Store, _ io.Closer) {
	const rows = 5
	addRows(t, store, rows)
	var visits atomic.Int64
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			err := lookUp(t.Context(), store, func() { visits.Add(1); time.Sleep(20 * time.Millisecond) })
			assert.ErrorIs(t, err, idem.ErrNotFound)
		})
	}
	callers.Wait()
	require.EqualValues(t, rows, visits.Load())
}

// touchy is a row whose decoder panics for the value "0".
type touchy string

// UnmarshalJSON implements json.Unmarshaler.
func (v *touchy) UnmarshalJSON(data []byte) error {
	if string(data) == `"0"` {
		panic("a bad row")
	}
	return json.Unmarshal(data, (*string)(v))
}

func skipsPanickingRow(t *testing.T, store idem.Store, _ io.Closer) {
	addRows(t, store, 2)
	rows, err := table.New[touchy](store, "rows", table.WithUnique("value", func(v touchy) string { return string(v) }))
	require.NoError(t, err)
	_, err = rows.Insert(t.Context(), "new", "1")
	require.ErrorIs(t, err, table.ErrDuplicate)
	_, err = rows.Insert(t.Context(), "new", "2")
	require.NoError(t, err)
}

// panicking is a store of which one method panics. Its type is not comparable.
type panicking struct {
	idem.Store
	in map[string]bool
}

// Scan implements idem.Store.
func (s panicking) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	if s.in["Scan"] {
		panic("in Scan")
	}
	return s.Store.Scan(ctx, q)
}

// Create implements idem.Store.
func (s panicking) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if s.in["Create"] {
		panic("in Create")
	}
	return s.Store.Create(ctx, rec)
}

func returnsPanicOfStore(t *testing.T, store idem.Store, _ io.Closer) {
	addRows(t, store, 2)
	for _, method := range []string{"Scan", "Create"} {
		err := lookUp(t.Context(), panicking{store, map[string]bool{method: true}}, func() {})
		require.ErrorContains(t, err, "panic: in "+method)
	}
	require.ErrorIs(t, lookUp(t.Context(), store, func() {}), idem.ErrNotFound)
}
