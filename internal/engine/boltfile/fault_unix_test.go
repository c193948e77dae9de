//go:build unix

package boltfile_test

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/storage"
)

// TestCutUnderReaders: the first pages of the file are gone, which bbolt reads under locks. Everybody is told, also who has begun to read
// before, and writes afterwards. Nobody waits.
func TestCutUnderReaders(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	f, err := boltfile.Open(t.Context(), path, config())
	require.NoError(t, err)
	write(t, f, "v")
	reading, faulted := make(chan struct{}), make(chan struct{})
	var calls sync.WaitGroup
	var once sync.Once
	calls.Go(func() {
		_ = f.View(func(*bolt.Tx) error {
			close(reading)
			<-faulted
			return nil
		})
	})
	<-reading
	require.NoError(t, os.Truncate(path, 0))
	isCorrupt := func(what string, err error) {
		if !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("%s = %v, want ErrCorrupt", what, err)
		}
	}
	for range 20 {
		calls.Go(func() {
			for range 20 {
				isCorrupt("View", f.View(func(*bolt.Tx) error { return nil }))
				once.Do(func() { close(faulted) })
			}
		})
	}
	ended := make(chan struct{})
	go func() {
		calls.Wait()
		for range 2 {
			isCorrupt("Update", f.Update(false, put("never"), ignore))
		}
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Fatal("somebody waits for a lock that nobody gives back")
	}
	require.NoError(t, f.Close())
}

// returns fails the test unless all calls end.
func returns(t *testing.T, calls *sync.WaitGroup) {
	t.Helper()
	ended := make(chan struct{})
	go func() { calls.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Fatal("a call waits for a lock that is never released")
	}
}

// A commit needs the mutex that a reader loses, between writing its pages and its header.
func TestCutDuringCommit(t *testing.T) {
	t.Parallel()
	path, c := newPath(t), config()
	c.Scratch = true
	writing, faulted := make(chan struct{}), make(chan struct{})
	pause := sync.OnceFunc(func() { close(writing); <-faulted })
	c.Tap = func(db *bolt.DB) {
		onWrite(t, db, func(next pwrite, b []byte, off int64) (int, error) {
			pause()
			return next(b, off)
		})
	}
	f, err := boltfile.Open(t.Context(), path, c)
	require.NoError(t, err)
	var calls sync.WaitGroup
	var updateErr, closeErr error
	calls.Go(func() {
		updateErr = f.Update(false, put("never"), ignore)
		closeErr = f.Close()
	})
	<-writing
	require.NoError(t, os.Truncate(path, 0))
	require.ErrorIs(t, f.View(func(*bolt.Tx) error { return nil }), storage.ErrCorrupt)
	close(faulted)
	returns(t, &calls)
	require.ErrorIs(t, updateErr, boltfile.ErrUnknown)
	require.ErrorIs(t, updateErr, storage.ErrCorrupt)
	require.NoError(t, closeErr)
	require.NoError(t, boltfile.WithLock(path, func() error { return nil }), "the file is unlocked")
}

// Readers begin and end while commits move the memory map, which waits for them. Then the file is truncated, or closed, or both.
func TestCutOrClosedUnderLoad(t *testing.T) {
	t.Parallel()
	for round := range 30 {
		path, c := newPath(t), config()
		c.Scratch, c.Visitor = true, true // a visitor's map starts small
		f, err := boltfile.Open(t.Context(), path, c)
		require.NoError(t, err)
		var calls sync.WaitGroup
		var written atomic.Bool // readers may never fail: a commit in progress can put a header back
		for range 4 {
			calls.Go(func() {
				for !written.Load() && f.View(func(*bolt.Tx) error { return nil }) == nil {
					runtime.Gosched()
				}
			})
		}
		grow := func(i int) error {
			return f.Update(true, func(tx *bolt.Tx) error {
				return tx.Bucket(bucket).Put(fmt.Append(nil, i), make([]byte, 20<<10))
			}, ignore)
		}
		grown := make(chan struct{})
		var growErr, cutErr error
		calls.Go(func() {
			defer written.Store(true)
			for i := 0; i < round && growErr == nil; i++ {
				growErr = grow(i)
			}
			close(grown)
			for i := 0; i < 100 && grow(i) == nil; i++ {
				runtime.Gosched()
			}
		})
		calls.Go(func() {
			if <-grown; round%3 != 0 {
				cutErr = os.Truncate(path, 0)
			}
			if round%3 != 1 {
				_ = f.Close()
			}
		})
		returns(t, &calls)
		require.NoError(t, errors.Join(growErr, cutErr))
		_ = f.Close() // it may be closed already
	}
}

// bbolt reports a file shorter than its two header pages only by a text.
func TestOpenOnePage(t *testing.T) {
	t.Parallel()
	path, c := newPath(t), config()
	require.NoError(t, open(t, path, c).Close())
	require.NoError(t, os.Truncate(path, int64(os.Getpagesize())))
	for _, c.ReadOnly = range []bool{false, true} {
		_, err := boltfile.Open(t.Context(), path, c)
		require.ErrorIs(t, err, storage.ErrCorrupt)
	}
}
