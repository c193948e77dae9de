package store_test

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/tests/internal/hook"
)

type guardOpener func(path string, opts ...idem.Option) (*idem.Guard, error)

var fileGuards = map[string]guardOpener{"Open": idem.Open, "OpenShared": idem.OpenShared}

// journalSyncs counts the syncs of a store whose journal begins with its first commit.
type journalSyncs struct {
	count    atomic.Int64
	failNext atomic.Bool

	onExecuted func() // the observer of successes, or nil
}

func (j *journalSyncs) observe(e idem.Event) {
	if e.Kind == idem.EventExecuted && j.onExecuted != nil {
		j.onExecuted()
	}
}

func (j *journalSyncs) open(t *testing.T, open guardOpener, c idem.BoltConfig) *idem.Guard {
	t.Helper()
	hook.Of(&c).LogAfter = -1
	hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) {
		c.Sync = func(*os.File) error {
			j.count.Add(1)
			if j.failNext.Swap(false) {
				return errors.New("input/output error")
			}
			return nil
		}
	}
	g, err := open(filepath.Join(hook.MemoryDir(t), "idem.db"), idem.WithBolt(c), idem.WithObserver(j.observe))
	require.NoError(t, err)
	t.Cleanup(func() { _ = g.Close() }) // a test may have poisoned the store
	return g
}

// stepping is a guard on which the function of the key "first" has succeeded, and the outcome is
// unwritten.
type stepping struct {
	*testing.T
	guard *idem.Guard
	syncs journalSyncs
	ended []*idem.Attempt

	finished []private.Answer // of the last advance
	took     int64            // its syncs
}

func newStepping(t *testing.T, open guardOpener, config idem.BoltConfig, value string) *stepping {
	s := &stepping{T: t}
	s.guard = s.syncs.open(t, open, config)
	s.run(s.advance(t.Context(), s.call("first")), value, nil)
	require.Equal(t, idem.Processing, s.stored("first").State)
	return s
}

func (s *stepping) call(id string, opts ...idem.CallOption) private.Next {
	scope := faultKey(id).Scope
	terms, err := idem.Internal.Terms[string](s.Context(), s.guard, scope, opts)
	require.NoError(s, err)
	call, err := terms.Prepare(scope, id, nil)
	require.NoError(s, err)
	return private.Next{Call: call}
}

// advance finishes the attempts that have run, and begins the next.
func (s *stepping) advance(ctx context.Context, next ...private.Next) (begun []private.Answer) {
	ended, before := s.ended, s.syncs.count.Load()
	s.ended = nil
	s.finished, begun = idem.Internal.Advance(ctx, s.guard, ended, next)
	s.took = s.syncs.count.Load() - before
	return begun
}

// run lets each attempt end with the same result.
func (s *stepping) run(begun []private.Answer, value string, err error) {
	for _, b := range begun {
		if b.Attempt != nil {
			idem.Internal.Run(b.Attempt, func(context.Context, *idem.Attempt) (string, error) { return value, err })
			s.ended = append(s.ended, b.Attempt)
		}
	}
}

// second begins the key "second" and requires that "first" is then recorded. It returns how many
// syncs that took, and completes the key if it was claimed.
func (s *stepping) second(ctx context.Context, next private.Next) (syncs int64, _ private.Answer) {
	s.Helper()
	begun := s.advance(ctx, next)
	s.requireRecorded()
	syncs = s.took
	s.run(begun, "", nil)
	s.advance(s.Context())
	return syncs, begun[0]
}

func (s *stepping) stored(id string) idem.Record {
	rec, err := s.guard.Store().Get(s.Context(), faultKey(id))
	if !errors.Is(err, idem.ErrNotFound) {
		require.NoError(s, err)
	}
	return rec
}

func (s *stepping) requireRecorded() {
	s.Helper()
	require.NoError(s, s.finished[0].Err)
	stored := s.stored("first")
	require.Equal(s, idem.Completed, stored.State)
	require.Equal(s, stored.Version, s.finished[0].Record.Version)
}

func (s *stepping) create(rec idem.Record) idem.Record {
	stored, err := s.guard.Store().Create(s.Context(), rec)
	require.NoError(s, err)
	return stored
}

// overtaken returns a call whose key another caller completes just before the claim.
func (s *stepping) overtaken(id string) private.Next {
	next := s.call(id)
	next.Admit = func(context.Context) error {
		if s.stored(id).Version == 0 {
			s.create(completed(id, `""`))
		}
		return nil
	}
	return next
}

func (s *stepping) hundred(prefix string) (next []private.Next) {
	for i := range 100 {
		next = append(next, s.call(prefix+strconv.Itoa(i)))
	}
	return next
}

func TestSuccessSharesItsCommitWithTheNextClaim(t *testing.T) {
	t.Parallel()
	cases := map[string]func(s *stepping){
		"a new key": func(s *stepping) {
			syncs, _ := s.second(s.Context(), s.call("second"))
			require.EqualValues(s, 1, syncs)
			require.EqualValues(s, 2, s.guard.Counters().Executed)
		},
		"a key that runs again": func(s *stepping) {
			s.create(completed("second", `""`))
			syncs, got := s.second(s.Context(), s.call("second", idem.WithForce()))
			require.NotNil(s, got.Attempt)
			require.EqualValues(s, 1, syncs)
		},
		"a key that is lost to another call": func(s *stepping) {
			_, got := s.second(s.Context(), s.overtaken("second"))
			require.NoError(s, got.Err)
			require.Nil(s, got.Attempt)
		},
		"a key that is reconciled": func(s *stepping) {
			_, err := idem.Do(s.Context(), s.guard, faultKey("second"), nil, func(context.Context, *idem.Attempt) (string, error) {
				return "", context.DeadlineExceeded
			})
			require.ErrorIs(s, err, idem.ErrInterrupted)
			_, got := s.second(s.Context(), s.call("second", idem.WithRecovery(idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) {
				require.Equal(s, idem.Completed, s.stored("first").State, "no outcome waits for a callback")
				return idem.Done("found"), nil
			}))))
			require.Equal(s, idem.Completed, got.Record.State)
		},
		"an outcome whose key was removed": func(s *stepping) {
			require.NoError(s, s.guard.Store().Delete(s.Context(), faultKey("first"), s.stored("first").Version))
			require.Error(s, s.advance(s.Context(), s.call("second"))[0].Err)
			require.ErrorIs(s, s.finished[0].Err, idem.ErrNotRecorded)
			require.Zero(s, s.stored("first").Version)
			require.Zero(s, s.stored("second").Version, "a claim without its outcome")
		},
		"a stop after the commit": func(s *stepping) {
			ctx, stop := context.WithCancel(s.Context())
			s.syncs.onExecuted = stop
			_, got := s.second(ctx, s.call("second"))
			require.ErrorIs(s, got.Err, context.Canceled)
			require.Zero(s, s.stored("second").Version)
		},
		"a panic after the commit": func(s *stepping) {
			old := s.create(completed("second", `"old"`))
			s.syncs.onExecuted = func() { panic("observer") }
			require.PanicsWithValue(s, "observer", func() { s.advance(s.Context(), s.call("second", idem.WithForce())) })
			require.Equal(s, old.Value, s.stored("second").Value)
			require.Equal(s, idem.Completed, s.stored("first").State)
			require.NoError(s, s.guard.Close(), "no attempt is open")
		},
		"a panic before the commit": func(s *stepping) {
			next := s.call("second")
			next.Admit = func(context.Context) error { panic("admit") }
			require.PanicsWithValue(s, "admit", func() { s.advance(s.Context(), s.call("third"), next) })
			require.Zero(s, s.stored("third").Version)
			require.Equal(s, idem.Completed, s.stored("first").State)
			require.NoError(s, s.guard.Close(), "no attempt is open")
		},
		"a failed sync": func(s *stepping) {
			s.syncs.failNext.Store(true)
			got := s.advance(s.Context(), s.call("second"))[0]
			require.Error(s, got.Err)
			if _, shared := s.guard.Store().(*idem.TransientStore); shared { // it recovers by itself
				require.Zero(s, s.stored("second").Version)
				s.requireRecorded()
			} else {
				require.ErrorIs(s, s.finished[0].Err, idem.ErrNotRecorded)
			}
		},
		"a shutdown": func(s *stepping) {
			ctx, closed, next := s.Context(), make(chan error), s.call("second")
			go func() { closed <- s.guard.Close() }()
			require.Eventually(s, func() bool {
				_, err := idem.Do(ctx, s.guard, faultKey("probe"), nil, func(context.Context, *idem.Attempt) (string, error) {
					return "", errors.New("the guard is open")
				})
				return errors.Is(err, idem.ErrClosed)
			}, time.Minute, time.Millisecond)
			require.ErrorIs(s, s.advance(ctx, next)[0].Err, idem.ErrClosed)
			require.NoError(s, s.finished[0].Err)
			require.NoError(s, <-closed)
		},
		"a hundred of each": func(s *stepping) {
			s.run(s.advance(s.Context(), s.hundred("a")...), "", nil)
			require.EqualValues(s, 1, s.took)
			s.run(s.advance(s.Context(), s.hundred("b")...), "", errors.New("declined"))
			require.EqualValues(s, 1, s.took)
			s.run(s.advance(s.Context(), s.hundred("c")...), "", nil)
			require.EqualValues(s, 2, s.took, "failures share no commit with claims")
			s.advance(s.Context())
			require.EqualValues(s, 1, s.took)
			require.EqualValues(s, 201, s.guard.Counters().Executed)
		},
	}
	for store, open := range fileGuards {
		for name, test := range cases {
			t.Run(store+"/"+name, func(t *testing.T) { test(newStepping(t, open, idem.BoltConfig{}, "result")) })
		}
		t.Run(store+"/a full store", func(t *testing.T) {
			s := newStepping(t, open, idem.BoltConfig{MaxRecords: 1}, "result")
			_, got := s.second(t.Context(), s.call("second"))
			require.ErrorIs(t, got.Err, idem.ErrFull)
		})
		t.Run(store+"/a result that bypasses the journal", func(t *testing.T) {
			s := newStepping(t, open, idem.BoltConfig{}, strings.Repeat("x", 1<<20))
			s.second(t.Context(), s.call("second"))
			require.Equal(t, idem.Completed, s.stored("second").State)
		})
		t.Run(store+"/a slow observer", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStepping(t, open, idem.BoltConfig{}, "result")
				s.syncs.onExecuted = func() {
					time.Sleep(10 * idem.API.Lease)
					claim := s.stored("second")
					require.True(t, claim.State == idem.Completed || idem.Running(s.guard.Store(), claim), "the lease is renewed from the claim")
				}
				_, got := s.second(t.Context(), s.call("second"))
				require.NotNil(t, got.Attempt)
				require.Equal(t, 1, s.stored("second").Attempt)
			})
		})
	}
}

func TestConflictLeavesTheOtherKeysTheirResults(t *testing.T) {
	t.Parallel()
	stores := map[string]guardOpener{"memory": func(string, ...idem.Option) (*idem.Guard, error) {
		return idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	}}
	maps.Copy(stores, fileGuards)
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s := newStepping(t, open, idem.BoltConfig{}, "result")
			next := s.hundred("a")
			next[50] = s.overtaken("a50")
			begun := s.advance(t.Context(), next...)
			s.requireRecorded()
			for i, b := range begun {
				require.NoError(t, b.Err)
				require.Equal(t, i != 50, b.Attempt != nil, i)
			}

			s.run(begun, "", nil)
			require.NoError(t, s.guard.Store().Delete(t.Context(), faultKey("a7"), s.stored("a7").Version))
			s.advance(t.Context())
			for i, f := range s.finished {
				require.Equal(t, i == 7, errors.Is(f.Err, idem.ErrNotRecorded), i)
				require.Equal(t, i != 7, s.stored(f.Record.Key.ID).State == idem.Completed, i)
			}
		})
	}
}
