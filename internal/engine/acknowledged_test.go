package engine

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

var errDiskFailed = errors.New("the disk has failed")

// scriptedStore is a service whose commits and journal syncs a test can delay or fail. It must be
// used within synctest.
type scriptedStore struct {
	*DB
	t    *testing.T
	path string

	commits, syncs diskScript
}

// diskScript has one step for each of the next calls. A step that returns an error fails its call.
type diskScript struct {
	mu    sync.Mutex
	steps []func() error
}

func (s *diskScript) add(steps ...func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steps = append(s.steps, steps...)
}

func (s *diskScript) next() error {
	step := func() error { return nil }
	s.mu.Lock()
	if len(s.steps) > 0 {
		step, s.steps = s.steps[0], s.steps[1:]
	}
	s.mu.Unlock()
	return step()
}

func stepFails(err error) func() error { return func() error { return err } }

func stepTakes(d time.Duration, err error) func() error {
	return func() error { time.Sleep(d); return err }
}

func openScripted(t *testing.T, c Config) *scriptedStore {
	t.Helper()
	s := &scriptedStore{t: t, path: filepath.Join(t.TempDir(), "idem.db")}
	c.SegmentBytes, c.Hooks.Tap = 1<<16, withoutSyncs
	c.Hooks.Disk.Sync = func(*os.File) error { return s.syncs.next() }
	c.Hooks.Commit = func(commit func() error) error {
		if err := s.commits.next(); err != nil {
			return err
		}
		return commit()
	}
	var err error
	s.DB, err = Open(t.Context(), s.path, c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() }) // some tests poison it
	return s
}

// create writes a new key. Unless op says otherwise, its value is small and lasts for an hour.
func (s *scriptedStore) create(key string, op Op) error {
	op.Key, op.If = []byte(key), Absent()
	if op.Value == nil {
		op.Value = testValue(50, 7)
	}
	if op.Expires.IsZero() {
		op.Expires = s.Clock().Now().Add(time.Hour)
	}
	_, _, err := s.Apply(s.t.Context(), op)
	return err
}

// createInLine has one caller for each key queue up in order, and returns their outcomes. If the
// first write is slow, the others share a batch.
func (s *scriptedStore) createInLine(keys ...string) []error {
	outcomes := make([]error, len(keys))
	var callers sync.WaitGroup
	for i, key := range keys {
		callers.Go(func() { outcomes[i] = s.create(key, Op{}) })
		synctest.Wait()
	}
	callers.Wait()
	return outcomes
}

// keysAfterKill concatenates the keys that would be left if the process were killed now.
func (s *scriptedStore) keysAfterKill() string {
	synctest.Wait()
	return keysAt(s.t, asKilled(s.t, s.path), true)
}

func TestWritesQueuedBehindAFailedSyncFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{Hooks: Hooks{LogAfter: -1}})
		require.NoError(t, s.create("a", Op{}))
		s.syncs.add(stepTakes(time.Millisecond, errDiskFailed))
		for i, err := range s.createInLine("b", "c", "d") {
			require.ErrorIs(t, err, storage.ErrPoisoned, "write %d", i)
			require.ErrorIs(t, err, errDiskFailed, "write %d", i)
		}
	})
}

// A batch finds no space, so its writes are tried one by one. The disk fails during the second.
func TestRetriedWritesBehindAFailedCommitFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{Hooks: Hooks{LogAfter: math.MaxInt}})
		s.commits.add(stepTakes(time.Millisecond, nil), stepFails(boltfile.ErrNoSpace))
		s.commits.add(stepFails(nil), stepFails(errDiskFailed))
		outcomes := s.createInLine("a", "b", "c", "d")
		require.NoError(t, errors.Join(outcomes[:2]...))
		require.ErrorIs(t, outcomes[2], storage.ErrPoisoned)
		require.ErrorIs(t, outcomes[3], storage.ErrPoisoned)
		require.Equal(t, "ab", s.keysAfterKill())
	})
}

// The journal has no place for a step of the clock, so a commit of the file precedes the batch. The
// write must fail with that commit.
func TestWriteFailsWithTheCommitAheadOfIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var step atomic.Int64
		wall := func() time.Time { return time.Now().Add(time.Duration(step.Load())) }
		s := openScripted(t, Config{Hooks: Hooks{LogAfter: -1, Wall: wall}})
		require.NoError(t, s.create("a", Op{}))
		time.Sleep(2 * time.Second)
		step.Store(int64(time.Hour))
		s.commits.add(stepFails(errDiskFailed))
		err := s.create("b", Op{})
		require.ErrorIs(t, err, storage.ErrPoisoned)
		require.ErrorIs(t, err, errDiskFailed)
	})
}

// Relaxed writes arrive faster than their timer, until they have filled the journal several times.
func TestRelaxedBurstSurvives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{Hooks: Hooks{LogAfter: -1}})
		var want strings.Builder
		for i := range 100 {
			key := fmt.Sprintf("%02d ", i)
			value := testValue(1000*(1+i%7), 7) // so that batches do not divide a segment evenly
			require.NoError(t, s.create(key, Op{Value: value, Relaxed: true}))
			want.WriteString(key)
		}
		time.Sleep(time.Second)
		require.Equal(t, want.String(), s.keysAfterKill())
	})
}

// A relaxed write is still waiting when the next write takes the other way to the disk.
func TestRelaxedWriteSurvivesAChangeOfRoute(t *testing.T) {
	t.Parallel()
	large := testValue(20<<10, 7) // too large for the journal
	for _, tt := range []struct {
		name     string
		logAfter int
		value    []byte
		full     bool
		want     string
	}{
		{name: "the next write begins the journal", logAfter: 1, want: "ab"},
		{name: "the next write goes to the file", logAfter: -1, value: large, want: "ab"},
		{name: "the next write finds the file full", logAfter: -1, value: large, full: true, want: "a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openScripted(t, Config{Hooks: Hooks{LogAfter: tt.logAfter}})
				require.NoError(t, s.create("a", Op{Relaxed: true}))
				var outcome error
				if tt.full {
					outcome = storage.ErrFull
					for range 100 { // more than all attempts to make room
						s.commits.add(stepFails(boltfile.ErrNoSpace))
					}
				}
				require.ErrorIs(t, s.create("b", Op{Value: tt.value}), outcome)
				require.Equal(t, tt.want, s.keysAfterKill())
			})
		})
	}
}

// The timer of a relaxed write fires during a slow commit, so its turn comes when no call is in
// progress. That turn begins a journal, which after Close could replace the next holder's.
func TestCloseWaitsForTheTurnOfTheTimer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{Hooks: Hooks{LogAfter: 2}})
		require.NoError(t, s.create("a", Op{Relaxed: true}))
		s.commits.add(stepTakes(2*relaxedDelay, nil))
		s.syncs.add(stepTakes(time.Second, nil))
		require.NoError(t, s.create("b", Op{}))
		synctest.Wait()
		require.NoError(t, s.Close())
		files, err := filepath.Glob(s.path + "*")
		require.NoError(t, err)
		require.Equal(t, []string{s.path}, files)
		require.Equal(t, "ab", keysAt(t, s.path, true))
	})
}

// A service records until when it was up even if space is short. Otherwise, the next grace period
// would revive an item that had expired, and its work would be skipped.
func TestExpiredItemStaysExpiredAfterAFullDisk(t *testing.T) {
	t.Parallel()
	noSpace := stepFails(boltfile.ErrNoSpace)
	for _, tt := range []struct {
		name     string
		logAfter int
		last     func(*testing.T, *scriptedStore)
	}{
		{"Close cannot flush the journal", -1, func(t *testing.T, s *scriptedStore) {
			s.commits.add(noSpace, noSpace) // into the tree, and as a run
			require.NoError(t, s.Close())
			require.FileExists(t, s.path+wal.Suffix)
		}},
		{"the last writes are retried one by one", math.MaxInt, func(t *testing.T, s *scriptedStore) {
			s.commits.add(noSpace)
			require.NoError(t, s.create("a", Op{Relaxed: true}))
			require.NoError(t, s.create("b", Op{}))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				grace := format.Grace{Period: time.Hour}
				s := openScripted(t, Config{Grace: grace, Hooks: Hooks{LogAfter: tt.logAfter}})
				now := s.Clock().Now()
				require.NoError(t, s.create("while up", Op{Expires: now.Add(time.Second)}))
				require.NoError(t, s.create("while down", Op{Expires: now.Add(3 * time.Second)}))
				time.Sleep(2 * time.Second)
				tt.last(t, s)
				path := asKilled(t, s.path)
				time.Sleep(2 * time.Second)

				db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Grace: grace})
				require.NoError(t, err)
				defer func() { require.NoError(t, db.Close()) }()
				next := scriptedStore{DB: db, t: t, path: path}
				require.NoError(t, next.create("while up", Op{}))
				require.ErrorIs(t, next.create("while down", Op{}), storage.ErrConflict)
			})
		})
	}
}
