package store_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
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
	g, err := open(filepath.Join(hook.MemoryDir(t), "idem.db"), idem.WithBolt(c))
	require.NoError(t, err)
	t.Cleanup(func() { _ = g.Close() }) // a test may have poisoned the store
	return g
}

// carrying is a guard on which the function of the key "first" has succeeded, and the outcome is unwritten.
type carrying struct {
	*testing.T
	guard   *idem.Guard
	syncs   journalSyncs
	success rules.Success

	onRecorded func()
	reports    []error
	record     idem.Record
	ran        bool // the function of the key "second"
}

func newCarrying(t *testing.T, open guardOpener, config idem.BoltConfig, value string) *carrying {
	c := &carrying{T: t, onRecorded: func() {}}
	c.guard = c.syncs.open(t, open, config)
	res, err := idem.Do(t.Context(), c.guard, faultKey("first"), nil,
		func(context.Context, *idem.Attempt) (string, error) { return value, nil },
		private.With(private.Rules{
			Defer: func(s rules.Success) { c.success = s },
			Recorded: func(rec idem.Record, err error) {
				c.record, c.reports = rec, append(c.reports, err)
				c.onRecorded()
			},
		}))
	require.NoError(t, err)
	require.Equal(t, value, res.Value)
	require.Empty(t, c.reports)
	require.Equal(t, idem.Processing, c.stored("first").State)
	return c
}

func (c *carrying) stored(id string) idem.Record {
	rec, err := c.guard.Store().Get(c.Context(), faultKey(id))
	if !errors.Is(err, idem.ErrNotFound) {
		require.NoError(c, err)
	}
	return rec
}

// second calls the key "second" as a worker does. It returns how many syncs preceded its function.
func (c *carrying) second(ctx context.Context, r private.Rules, opts ...idem.CallOption) (syncs int64, err error) {
	defer c.success.Flush()
	r.Carry = c.success
	before := c.syncs.count.Load()
	_, err = idem.Do(ctx, c.guard, faultKey("second"), nil, func(context.Context, *idem.Attempt) (string, error) {
		require.Len(c, c.reports, 1, "the outcome precedes the next function")
		c.ran, syncs = true, c.syncs.count.Load()-before
		return "", nil
	}, append(opts, private.With(r))...)
	return syncs, err
}

func (c *carrying) requireRecorded() {
	c.Helper()
	require.Equal(c, []error{nil}, c.reports)
	stored := c.stored("first")
	require.Equal(c, idem.Completed, stored.State)
	require.Equal(c, stored.Version, c.record.Version)
}

func (c *carrying) create(rec idem.Record) idem.Record {
	stored, err := c.guard.Store().Create(c.Context(), rec)
	require.NoError(c, err)
	return stored
}

func TestClaimCarriesSuccess(t *testing.T) {
	t.Parallel()
	cases := map[string]func(c *carrying){
		"a new key": func(c *carrying) {
			syncs, err := c.second(c.Context(), private.Rules{})
			require.NoError(c, err)
			require.EqualValues(c, 1, syncs)
			require.EqualValues(c, 2, c.guard.Counters().Executed)
			c.requireRecorded()
		},
		"a key that runs again": func(c *carrying) {
			c.create(completed("second", `""`))
			syncs, err := c.second(c.Context(), private.Rules{Supersedes: func(idem.Record, bool) bool { return true }})
			require.NoError(c, err)
			require.EqualValues(c, 1, syncs)
			c.requireRecorded()
		},
		"a key that is lost to another call": func(c *carrying) {
			overtake := sync.OnceFunc(func() { c.create(completed("second", `""`)) })
			_, err := c.second(c.Context(), private.Rules{Admit: func(context.Context) error { overtake(); return nil }})
			require.NoError(c, err)
			require.False(c, c.ran)
			c.requireRecorded()
		},
		"a key that is awaited": func(c *carrying) {
			started, ended := make(chan struct{}), make(chan error, 1)
			recorded, release := context.WithCancel(c.Context())
			c.onRecorded = release
			go func() {
				_, err := idem.Do(c.Context(), c.guard, faultKey("second"), nil, func(context.Context, *idem.Attempt) (string, error) {
					close(started)
					<-recorded.Done()
					return "", nil
				})
				ended <- err
			}()
			<-started
			_, err := c.second(c.Context(), private.Rules{}, idem.WithWait(time.Minute))
			require.NoError(c, errors.Join(err, <-ended))
			require.False(c, c.ran)
			c.requireRecorded()
		},
		"an outcome whose key was removed": func(c *carrying) {
			require.NoError(c, c.guard.Store().Delete(c.Context(), faultKey("first"), c.stored("first").Version))
			c.onRecorded = func() { require.Zero(c, c.stored("second").Version, "a claim without its outcome") }
			_, err := c.second(c.Context(), private.Rules{})
			require.NoError(c, err)
			require.True(c, c.ran)
			require.ErrorIs(c, c.reports[0], idem.ErrNotRecorded)
			require.Zero(c, c.stored("first").Version)
		},
		"a stop after the commit": func(c *carrying) {
			ctx, stop := context.WithCancel(c.Context())
			c.onRecorded = stop
			_, err := c.second(ctx, private.Rules{})
			require.ErrorIs(c, err, context.Canceled)
			require.False(c, c.ran)
			require.Zero(c, c.stored("second").Version)
			c.requireRecorded()
		},
		"a panic after the commit": func(c *carrying) {
			old := c.create(completed("second", `"old"`))
			c.onRecorded = func() { panic("callback") }
			require.PanicsWithValue(c, "callback", func() {
				_, _ = c.second(c.Context(), private.Rules{Supersedes: func(idem.Record, bool) bool { return true }})
			})
			require.Equal(c, old.Value, c.stored("second").Value)
			c.requireRecorded()
		},
		"a slow report": func(c *carrying) {
			c.onRecorded = func() {
				require.Eventually(c, func() bool { return c.stored("second").Version == 0 }, time.Minute, 10*time.Millisecond)
			}
			_, err := c.second(c.Context(), private.Rules{})
			require.NoError(c, err)
			require.Equal(c, 1, c.stored("second").Attempt)
			require.True(c, c.ran)
			c.requireRecorded()
		},
		"a failed sync": func(c *carrying) {
			c.syncs.failNext.Store(true)
			_, err := c.second(c.Context(), private.Rules{})
			require.Error(c, err)
			require.False(c, c.ran)
			if _, shared := c.guard.Store().(*idem.TransientStore); shared { // it recovers by itself
				require.Zero(c, c.stored("second").Version)
				c.requireRecorded()
			} else {
				require.ErrorIs(c, c.reports[0], idem.ErrNotRecorded)
			}
		},
		"a shutdown": func(c *carrying) {
			ctx, closed := c.Context(), make(chan error)
			go func() { closed <- c.guard.Close() }()
			require.Eventually(c, func() bool {
				_, err := idem.Do(ctx, c.guard, faultKey("probe"), nil, func(context.Context, *idem.Attempt) (string, error) {
					return "", errors.New("the guard is open")
				})
				return errors.Is(err, idem.ErrClosed)
			}, time.Minute, time.Millisecond)
			_, err := c.second(ctx, private.Rules{})
			require.ErrorIs(c, err, idem.ErrClosed)
			require.Equal(c, []error{nil}, c.reports)
			require.NoError(c, <-closed)
		},
	}
	for store, open := range fileGuards {
		for name, test := range cases {
			t.Run(store+"/"+name, func(t *testing.T) { test(newCarrying(t, open, idem.BoltConfig{}, "result")) })
		}
		t.Run(store+"/a full store", func(t *testing.T) {
			c := newCarrying(t, open, idem.BoltConfig{MaxRecords: 1}, "result")
			_, err := c.second(t.Context(), private.Rules{})
			require.ErrorIs(t, err, idem.ErrFull)
			c.requireRecorded()
		})
		t.Run(store+"/a result that bypasses the journal", func(t *testing.T) {
			c := newCarrying(t, open, idem.BoltConfig{}, strings.Repeat("x", 1<<20))
			_, err := c.second(t.Context(), private.Rules{})
			require.NoError(t, err)
			require.Equal(t, idem.Completed, c.stored("second").State)
			c.requireRecorded()
		})
	}
}
