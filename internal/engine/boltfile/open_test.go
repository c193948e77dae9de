package boltfile_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/storage"
)

// content makes a file of this test with a few commits and returns its bytes.
func content(t *testing.T) []byte {
	t.Helper()
	path := newPath(t)
	f := open(t, path, config())
	for _, value := range []string{"a", "b", strings.Repeat("c", 20_000)} {
		require.NoError(t, f.Update(false, func(tx *bolt.Tx) error { return tx.Bucket(bucket).Put([]byte(value[:1]), []byte(value)) }, ignore))
	}
	require.NoError(t, f.Close())
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	return b
}

// inHeaders changes a byte of both header pages, counted from where bbolt's part begins.
func inHeaders(b []byte, at int, value byte) []byte {
	for page := range 2 {
		b[page*os.Getpagesize()+16+at] = value
	}
	return b
}

// TestOpenRefuses: what is not a whole file of the caller's is refused, however it is opened,
// and nothing at the path is touched.
func TestOpenRefuses(t *testing.T) {
	t.Parallel()
	theirs := config()
	theirs.Create = func(tx *bolt.Tx) error {
		_, err := tx.CreateBucket([]byte("theirs"))
		return err
	}
	theirs.Accept = func(*bolt.Tx) error { return nil }
	foreign := newPath(t)
	require.NoError(t, open(t, foreign, theirs).Close())
	foreignContent, err := os.ReadFile(foreign)
	require.NoError(t, err)

	whole := content(t)
	tests := []struct {
		name    string
		content []byte
		want    error
	}{
		{"empty", nil, storage.ErrNotIdem},
		{"text", []byte(strings.Repeat("dear diary\n", 10_000)), storage.ErrNotIdem},
		{"another application's bbolt file", foreignContent, storage.ErrNotIdem},
		{"cut within the first page", whole[:1000], storage.ErrCorrupt},
		{"cut after the headers", whole[:2*os.Getpagesize()], storage.ErrCorrupt},
		{"cut before the last page in use", whole[:6*os.Getpagesize()], storage.ErrCorrupt},
		{"checksums of both headers", inHeaders(append([]byte(nil), whole...), 56, 0xAA), storage.ErrCorrupt},
		{"magic of both headers", inHeaders(append([]byte(nil), whole...), 0, 0xAA), storage.ErrCorrupt},
		{"the second header alone, of the largest pages", onlySecondHeader(64 << 10), storage.ErrCorrupt},
		{"a later version of bbolt", inHeaders(append([]byte(nil), whole...), 4, 3), storage.ErrFormat},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			path := newPath(t)
			require.NoError(t, os.WriteFile(path, tt.content, 0o600))
			old := time.Now().Add(-time.Hour).Truncate(time.Second)
			require.NoError(t, os.Chtimes(path, old, old))
			for _, change := range []func(*boltfile.Config){
				func(*boltfile.Config) {},
				func(c *boltfile.Config) { c.ReadOnly = true },
				func(c *boltfile.Config) { c.Visitor = true },
			} {
				c := config()
				change(&c)
				_, err := boltfile.Open(t.Context(), path, c)
				require.ErrorIs(t, err, tt.want)
			}
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.True(t, old.Equal(info.ModTime()), "it was written to")
			require.Equal(t, []string{filepath.Base(path)}, names(t, filepath.Dir(path)))
		})
	}
}

// onlySecondHeader makes up a file with pages of a size, of whose headers only the second one can be recognized.
func onlySecondHeader(pageSize int) []byte {
	b := make([]byte, 2*pageSize)
	binary.NativeEndian.PutUint32(b[pageSize+16:], 0xED0CDAED)
	return b
}

func names(t *testing.T, dir string) (found []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		found = append(found, e.Name())
	}
	return found
}

// TestNothingAtPath: a file is made for writing only, and whole or not at all.
func TestNothingAtPath(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	c := config()
	c.ReadOnly = true
	_, err := boltfile.Open(t.Context(), path, c)
	require.ErrorIs(t, err, fs.ErrNotExist)
	c = config()
	c.Create = func(*bolt.Tx) error { return errInjected }
	_, err = boltfile.Open(t.Context(), path, c)
	require.ErrorIs(t, err, errInjected)
	_, err = boltfile.Open(t.Context(), filepath.Join(path, "x.db"), config())
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.Empty(t, names(t, filepath.Dir(path)))
	_, err = boltfile.Open(t.Context(), filepath.Dir(path), config())
	require.ErrorIs(t, err, storage.ErrNotIdem, "a directory")
}

func TestReadOnly(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	f := open(t, path, config())
	write(t, f, "v")
	require.NoError(t, f.Close())
	c := config()
	c.ReadOnly = true
	first, second := open(t, path, c), open(t, path, c)
	require.Equal(t, []string{"v"}, values(t, first))
	require.Equal(t, []string{"v"}, values(t, second), "several may read")
	_, err := boltfile.Open(t.Context(), path, config())
	require.ErrorIs(t, err, boltfile.ErrLocked)
	require.Error(t, first.Update(false, put("new"), ignore))
	require.Equal(t, []string{"v"}, values(t, first))
}

// TestLockTimeout: who waits does so for as long as one holder keeps the file, or until the
// context ends.
func TestLockTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		holder := open(t, path, config())
		began := time.Now()
		_, err := boltfile.Open(t.Context(), path, config())
		require.ErrorIs(t, err, boltfile.ErrLocked)
		require.Equal(t, began, time.Now(), "a single try does not wait")

		c := config()
		c.LockTimeout = 10 * time.Second
		_, err = boltfile.Open(t.Context(), path, c)
		require.ErrorIs(t, err, boltfile.ErrLocked)
		require.Equal(t, c.LockTimeout, time.Since(began))

		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errors.New("unused"))
		defer cancel()
		_, err = boltfile.Open(ctx, path, c)
		require.ErrorIs(t, err, boltfile.ErrLocked)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, c.LockTimeout+time.Second, time.Since(began))

		time.AfterFunc(9*time.Second, func() { _ = holder.Close() })
		require.NoError(t, open(t, path, c).Close())
		require.GreaterOrEqual(t, time.Since(began), c.LockTimeout+10*time.Second)
	})
}

// On Windows an attempt takes the lock several times. A second writer that got it in between could make the first one fail.
func TestWritersOpenOneAtATime(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	require.NoError(t, open(t, path, config()).Close())

	first, second := config(), config()
	second.Accept = func(*bolt.Tx) error { return errors.New("the second writer holds a lock") }
	first.Accept = func(*bolt.Tx) error {
		_, err := boltfile.Open(t.Context(), path, second)
		require.ErrorIs(t, err, boltfile.ErrLocked)
		return nil
	}
	open(t, path, first)
}
