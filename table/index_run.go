package table

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/background"
	"github.com/idembolt/idem/internal/stores/capability"
)

// indexing is one run of indexRows. It outlives its callers, or those with short deadlines would
// never get a large table indexed. It ends when its store closes: see package background.
type indexing struct {
	ended chan struct{}
	err   error
}

// indexed identifies a unique column, whichever Table uses it.
type indexed struct {
	store         idem.Store
	scope, column string
}

// runs holds the runs that are under way in this process.
var runs = struct {
	sync.Mutex
	of map[indexed]*indexing
}{of: make(map[indexed]*indexing)}

// comparableStore returns a store that can be part of a map's key. One whose type has no equality
// gets a new identity, so its Tables share no run.
func comparableStore(store idem.Store) idem.Store {
	if reflect.ValueOf(store).Comparable() {
		return store
	}
	return &struct{ idem.Store }{store}
}

// awaitIndex starts a run unless one is under way, and waits for it.
func (t *Table[T]) awaitIndex(ctx context.Context) (err error) {
	run := t.joinRun(ctx)
	if run == nil {
		return nil
	}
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

// joinRun returns nil if a run of this table has succeeded since the marker was read.
func (t *Table[T]) joinRun(ctx context.Context) *indexing {
	c := t.coverage
	column := indexed{c.identity, t.scope, t.column}
	runs.Lock()
	defer runs.Unlock()
	if c.ready.Load() {
		return nil
	}
	if run := runs.of[column]; run != nil {
		return run
	}
	run := &indexing{ended: make(chan struct{})}
	runs.of[column] = run
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	var releases []func()
	for _, owner := range capability.All[background.Holder](c.store) {
		releases = append(releases, background.Add(owner, cancel))
	}
	go contain(func() error { return t.indexAndMark(ctx) }, func(err error) {
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		cancel(nil)
		runs.Lock()
		defer runs.Unlock()
		if run.err = err; err == nil {
			c.ready.Store(true)
		}
		delete(runs.of, column)
		close(run.ended)
		for _, release := range releases {
			release()
		}
	})
	return run
}

// indexAndMark reads the marker again, because the run of another Table may have ended meanwhile.
func (t *Table[T]) indexAndMark(ctx context.Context) error {
	marker, err := t.readMarker(ctx)
	if err != nil || string(marker.Value) == t.markerValue() {
		return err
	}
	if err := t.indexer().indexRows(ctx); err != nil {
		return err
	}
	t.writeMarker(ctx, marker)
	return nil
}

// contain passes the result of work to report, also after a panic or runtime.Goexit. It is for
// goroutines in which no caller can recover.
func contain(work func() error, report func(error)) {
	err := errors.New("the goroutine exited")
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		report(err)
	}()
	err = work()
}
