//go:build !windows

package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// hollowStore is a store with 72 MiB of free pages before its items.
type hollowStore struct {
	t       *testing.T
	path    string
	counter counter
	commits int
	onDone  func()       // is called after each commit
	read    atomic.Int64 // bytes, by walks of the pages
}

// countedPages counts the bytes that are read.
type countedPages struct {
	pagewalk.File
	read *atomic.Int64
}

func (p countedPages) ReadAt(b []byte, offset int64) (int, error) {
	p.read.Add(int64(len(b)))
	return p.File.ReadAt(b, offset)
}

const hollowItems = 2000

// newHollowStore puts a value of that many bytes at the end of the file.
func newHollowStore(t *testing.T, lastBytes int) *hollowStore {
	t.Helper()
	s := &hollowStore{t: t, path: filepath.Join(t.TempDir(), "idem.db"), onDone: func() {}}
	db := s.open(false)
	put := func(name string, values, size int) {
		require.NoError(t, db.w.File.Update(true, func(tx *bolt.Tx) error {
			b, err := tx.CreateBucket([]byte(name))
			for i := range values {
				err = errors.Join(err, b.Put([]byte{byte(i)}, make([]byte, size)))
			}
			return err
		}, func() {}))
	}
	for _, name := range []string{"a", "b", "c"} {
		put(name, 1, 24<<20)
		put("after "+name, 1, 200<<10) // it keeps the gaps apart
	}
	inRun.fill(t, db, hollowItems, time.Now().Add(time.Hour))
	put("last", 1, lastBytes)
	require.NoError(t, db.w.File.Update(true, func(tx *bolt.Tx) error {
		return errors.Join(tx.DeleteBucket([]byte("a")), tx.DeleteBucket([]byte("b")), tx.DeleteBucket([]byte("c")))
	}, func() {}))
	require.NoError(t, db.Close())
	return s
}

func (s *hollowStore) open(visitor bool) *DB {
	hooks := inRun.hooks()
	hooks.Tap = withoutSyncs
	hooks.Pages = func(f pagewalk.File) pagewalk.File { return countedPages{f, &s.read} }
	hooks.Commit = func(next func() error) error {
		defer s.onDone()
		s.commits++
		return next()
	}
	db, err := Open(s.t.Context(), s.path, Config{SegmentBytes: 4 << 20, Visitor: visitor, Counter: &s.counter, Hooks: hooks})
	require.NoError(s.t, err)
	return db
}

func (s *hollowStore) size() int64 {
	info, err := os.Stat(s.path)
	require.NoError(s.t, err)
	return info.Size()
}

func (s *hollowStore) requireWhole() {
	db := s.open(true)
	for i := range hollowItems {
		require.NoError(s.t, db.Get(s.t.Context(), fmt.Appendf(nil, "k%05d", i), func(value, _ []byte) error {
			require.NotNil(s.t, value)
			return nil
		}))
	}
	require.NoError(s.t, db.w.File.View(func(tx *bolt.Tx) error {
		_, err := db.w.File.CheckPages(tx, func(problem error) { s.t.Error(problem) })
		return err
	}))
	require.NoError(s.t, db.Close())
}

func TestJanitorTrims(t *testing.T) {
	t.Parallel()
	s := newHollowStore(t, 100<<10)
	db := s.open(true)
	s.counter.take.Keys = map[string][]byte{"k00000": bytes.Repeat([]byte("1"), 5000)} // an appendix
	require.NoError(t, db.Close())

	db = s.open(false)
	var unfinished atomic.Bool
	for more := true; more; more = unfinished.Swap(false) {
		_, err := db.Expire(rules.ResumableHousekeeping(t.Context(), &unfinished), 100)
		require.NoError(t, err)
	}
	require.Less(t, s.size(), int64(4<<20))
	require.NoError(t, db.Get(t.Context(), []byte("k00000"), func(_, counts []byte) error {
		require.Len(t, counts, 5000)
		return nil
	}))
	require.NoError(t, db.Close())
	s.requireWhole()
}

// TestServiceTrimsInTurns: neither a brief program's Close nor a janitor waits for all of the work.
func TestServiceTrimsInTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newHollowStore(t, 100<<10)
		db, before := s.open(false), s.size()
		var unfinished atomic.Bool
		for turn, ctx := range map[time.Duration]context.Context{
			trimTime:        rules.Housekeeping(t.Context()),
			janitorTrimTime: rules.ResumableHousekeeping(t.Context(), &unfinished),
		} {
			s.onDone = func() { time.Sleep(turn) }
			_, err := db.Expire(ctx, 100)
			require.NoError(t, err)
			require.GreaterOrEqual(t, s.size(), before-(4<<20))
		}
		require.True(t, unfinished.Load())
		require.NoError(t, db.Close())
	})
}

// TestTrimInTurns: each process continues the work, and leaves the freelist for the next.
func TestTrimInTurns(t *testing.T) {
	t.Parallel()
	s := newHollowStore(t, 100<<10)
	turns := 0
	for more := true; more; turns++ {
		db := s.open(true)
		var err error
		_, more, err = db.Trim(t.Context(), 0)
		require.NoError(t, err)
		require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
			require.True(t, checked.Meta(tx).HasFreelist())
			return nil
		}))
		require.NoError(t, db.Close())
		require.Less(t, turns, 100)
	}
	require.Greater(t, turns, 2)
	require.Less(t, s.size(), int64(4<<20))
	s.requireWhole()
}

// TestTrimSurvivesKill copies the file after each commit.
func TestTrimSurvivesKill(t *testing.T) {
	t.Parallel()
	require.Zero(t, killedTrims(t, true), "a job leaves the next one a freelist")
	require.Greater(t, killedTrims(t, false), 1, "a service's moves do not write the long list")
}

// killedTrims verifies what each commit of a Trim leaves, and returns how many have no freelist.
func killedTrims(t *testing.T, visitor bool) (withoutList int) {
	t.Helper()
	s := newHollowStore(t, 100<<10)
	db := s.open(visitor)
	s.onDone = func() {
		content, err := os.ReadFile(s.path)
		require.NoError(t, err)
		meta, err := pagewalk.ReadMeta(bytes.NewReader(content), math.MaxUint64)
		require.NoError(t, err)
		if !meta.HasFreelist() {
			withoutList++
		}
		left := &hollowStore{t: t, path: s.path + ".killed", onDone: func() {}}
		require.NoError(t, os.WriteFile(left.path, content, 0o600))
		left.requireWhole()
	}
	_, more, err := db.Trim(t.Context(), time.Hour)
	require.NoError(t, err)
	require.False(t, more)
	s.onDone = func() {}
	require.NoError(t, db.Close())
	return withoutList
}

// TestTrimLeavesWhatFitsNowhere: moving the last value would only make the file grow.
func TestTrimLeavesWhatFitsNowhere(t *testing.T) {
	t.Parallel()
	s := newHollowStore(t, 30<<20)
	before, db := s.size(), s.open(true)
	trim := func() {
		_, more, err := db.Trim(t.Context(), time.Hour)
		require.NoError(t, err)
		require.False(t, more)
	}
	trim()
	require.NoError(t, db.Close())
	db = s.open(true)
	s.commits = 0
	s.read.Store(0)
	trim()
	require.Less(t, s.read.Swap(0), int64(512<<10), "another process reads only the freelist and page headers")
	trim()
	require.Zero(t, s.read.Load(), "nothing was committed since")
	require.Zero(t, s.commits)
	require.LessOrEqual(t, s.size(), before)
	require.NoError(t, db.Close())
	s.requireWhole()
}

// cancelingPages ends a context at the first read of a whole leaf.
type cancelingPages struct {
	pagewalk.File
	cancel func()
}

func (p cancelingPages) ReadAt(b []byte, offset int64) (int, error) {
	const leafFlag = 2
	n, err := p.File.ReadAt(b, offset)
	if n > 1024 && b[8] == leafFlag {
		p.cancel()
	}
	return n, err
}

func TestTrimStopsSearchingWithItsContext(t *testing.T) {
	t.Parallel()
	s := newHollowStore(t, 100<<10)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	leaves, opened := 0, false
	db, err := Open(t.Context(), s.path, Config{Visitor: true, Hooks: Hooks{Pages: func(f pagewalk.File) pagewalk.File {
		return cancelingPages{f, func() {
			if opened {
				leaves++
				cancel()
			}
		}}
	}}})
	require.NoError(t, err)
	opened = true
	_, _, err = db.Trim(ctx, time.Hour)
	require.NoError(t, err)
	require.Equal(t, 1, leaves)
	require.NoError(t, db.Close())
}
