//go:build unix

package boltfile_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// bloated opens a file that is mostly free pages: they lie between those of 1,000 keys, a value of several pages and a bucket
// within the bucket.
func bloated(t *testing.T, c boltfile.Config) (f *boltfile.File, path string) {
	t.Helper()
	path = newPath(t)
	f = open(t, path, c)
	each := func(do func(b *bolt.Bucket, i int) error) {
		require.NoError(t, f.Update(true, func(tx *bolt.Tx) error {
			var err error
			for i := range 20_000 {
				err = errors.Join(err, do(tx.Bucket(bucket), i))
			}
			return err
		}, ignore))
	}
	each(func(b *bolt.Bucket, i int) error {
		size := 300
		if i%20 != 0 { // Compact counts in pages, so the deleted values free about as many with any page size
			size *= os.Getpagesize() / 4096
		}
		return b.Put(fmt.Appendf(nil, "%06d", i), make([]byte, size))
	})
	require.NoError(t, f.Update(true, func(tx *bolt.Tx) error {
		nested, err := tx.Bucket(bucket).CreateBucket([]byte("nested"))
		return errors.Join(err, nested.Put([]byte("k"), make([]byte, 3000)), tx.Bucket(bucket).Put([]byte("long"), make([]byte, 50_000)))
	}, ignore))
	each(func(b *bolt.Bucket, i int) error {
		if i%20 == 0 {
			return nil
		}
		return b.Delete(fmt.Appendf(nil, "%06d", i))
	})
	return f, path
}

// requireLeft requires that all is there that bloated has left.
func requireLeft(t *testing.T, tx *bolt.Tx) {
	t.Helper()
	b := tx.Bucket(bucket)
	for i := 0; i < 20_000; i += 20 {
		require.Len(t, b.Get(fmt.Appendf(nil, "%06d", i)), 300)
	}
	require.Len(t, b.Get([]byte("long")), 50_000)
	require.Len(t, b.Bucket([]byte("nested")).Get([]byte("k")), 3000)
}

// requireWhole requires also that no page is lost.
func requireWhole(t *testing.T, f *boltfile.File) {
	t.Helper()
	defer f.KeepSize()()
	require.NoError(t, f.View(func(tx *bolt.Tx) error {
		requireLeft(t, tx)
		_, err := f.CheckPages(tx, func(problem error) { t.Errorf("%v", problem) })
		return err
	}))
}

func sizeOf(t *testing.T, path string) int64 {
	t.Helper()
	stat, err := os.Stat(path)
	require.NoError(t, err)
	return stat.Size()
}

// TestCompact compacts a file that is read and written meanwhile.
func TestCompact(t *testing.T) {
	t.Parallel()
	f, path := bloated(t, config())
	before := sizeOf(t, path)
	done := make(chan struct{})
	var others sync.WaitGroup
	for range 2 {
		others.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
					require.NoError(t, f.View(func(tx *bolt.Tx) error { requireLeft(t, tx); return nil }))
				}
				require.Positive(t, f.Used())
				if i%20 == 0 { // the file cannot be cut meanwhile
					requireWhole(t, f)
				}
			}
		})
	}
	const mostKeys = 1000 // of what is written meanwhile, however fast the disk is
	written := 0
	others.Go(func() {
		for ; ; written++ {
			select {
			case <-done:
				return
			default:
				write(t, f, fmt.Sprint("new-", written%mostKeys))
			}
		}
	})
	var moved atomic.Int64
	err := f.Compact(t.Context(), func(n int64) { require.GreaterOrEqual(t, n, moved.Swap(n)) })
	close(done)
	others.Wait()
	require.NoError(t, err)
	require.Positive(t, moved.Load())
	require.NoError(t, f.Compact(t.Context(), func(int64) {})) // beside a reader who pauses, the writer may have made the file grow again
	require.Less(t, sizeOf(t, path), before/5)
	require.NoError(t, f.CheckIdentity())
	for i := range min(written, mostKeys) {
		require.NoError(t, f.View(func(tx *bolt.Tx) error {
			require.NotNil(t, tx.Bucket(bucket).Get(fmt.Append(nil, "new-", i)))
			return nil
		}))
	}
	for range 3 { // what was cut off is used by nobody, and grows again
		require.NoError(t, f.Update(true, putLarge, ignore))
		require.NoError(t, f.Update(true, removeLarge, ignore))
		requireWhole(t, f)
	}
	require.NoError(t, f.Close())
	requireWhole(t, open(t, path, config()))
}

// TestCompactBesideReader: a reader who stays must not make the file grow, and loses nothing.
func TestCompactBesideReader(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, path := bloated(t, config())
		before := sizeOf(t, path)
		reading, stop := make(chan struct{}), make(chan struct{})
		var reader sync.WaitGroup
		reader.Go(func() {
			err := f.View(func(tx *bolt.Tx) error {
				close(reading)
				<-stop
				require.Len(t, tx.Bucket(bucket).Get([]byte("000020")), 300)
				return nil
			})
			require.NoError(t, err)
		})
		<-reading
		require.ErrorIs(t, f.Compact(t.Context(), func(int64) {}), storage.ErrBusy)
		require.Equal(t, before, sizeOf(t, path))
		close(stop)
		reader.Wait()
		require.NoError(t, f.Compact(t.Context(), func(int64) {}))
		require.Less(t, sizeOf(t, path), before/5)
		requireWhole(t, f)
	})
}

// TestCompactBesideReaders: somebody reads at every moment, but nobody for long.
func TestCompactBesideReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, path := bloated(t, config())
		before := sizeOf(t, path)
		ctx, stop := context.WithCancel(t.Context())
		var readers sync.WaitGroup
		for i := range 3 {
			readers.Go(func() {
				for time.Sleep(time.Duration(i) * time.Millisecond); ctx.Err() == nil; {
					require.NoError(t, f.View(func(tx *bolt.Tx) error {
						time.Sleep(3 * time.Millisecond)
						requireLeft(t, tx)
						return nil
					}))
				}
			})
		}
		err := f.Compact(t.Context(), func(int64) {})
		stop()
		readers.Wait()
		require.NoError(t, err)
		require.Less(t, sizeOf(t, path), before/5)
		requireWhole(t, f)
	})
}

// TestCompactEnds: what was moved before ctx ends stays moved.
func TestCompactEnds(t *testing.T) {
	t.Parallel()
	f, _ := bloated(t, config())
	ctx, cancel := context.WithCancel(t.Context())
	require.ErrorIs(t, f.Compact(ctx, func(int64) { cancel() }), context.Canceled)
	requireWhole(t, f)
}

// failingFile fails at the n-th change.
type failingFile struct {
	pagewalk.File
	n   int
	err error
}

func (f *failingFile) WriteAt(b []byte, off int64) (int, error) {
	if f.n--; f.n == 0 {
		return 0, f.err
	}
	return f.File.WriteAt(b, off)
}

// TestCutFails: a file that may have been cut is not used on. One that surely was not is.
func TestCutFails(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		n    int
		err  error
		want error
		dead bool
	}{
		{1, syscall.ENOSPC, boltfile.ErrNoSpace, false},
		{1, errInjected, errInjected, false},
		{2, errInjected, boltfile.ErrUnknown, true},
		{3, syscall.ENOSPC, boltfile.ErrUnknown, true},
	} {
		t.Run(fmt.Sprintf("write %d, %v", tt.n, tt.err), func(t *testing.T) {
			t.Parallel()
			c := config()
			c.Pages = func(f pagewalk.File) pagewalk.File { return &failingFile{f, tt.n, tt.err} }
			f, path := bloated(t, c)
			require.ErrorIs(t, f.Compact(t.Context(), func(int64) {}), tt.want)
			err := f.Update(false, put("next"), ignore)
			require.Equal(t, tt.dead, err != nil, "%v", err)
			requireWhole(t, f)
			require.NoError(t, f.Close())
			requireWhole(t, open(t, path, config()))
		})
	}
}
