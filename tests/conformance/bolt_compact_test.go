//go:build unix

package conformance_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// purged is a store of whose records every tenth is left, and a row in a bucket of the caller's.
type purged struct {
	*idem.BoltStore
	path string
	left map[string]uint64 // versions by key
}

// newPurged makes n records and deletes most of them, in the same order as a person would purge them.
func newPurged(t *testing.T, n int, c idem.BoltConfig) *purged {
	t.Helper()
	s := &purged{path: filepath.Join(t.TempDir(), "idem.db"), left: make(map[string]uint64)}
	var err error
	s.BoltStore, err = idem.OpenBoltStore(t.Context(), s.path, c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() }) // a test may have closed it
	records := make([]idem.Record, n)
	each := func(do func(i int) error) {
		var callers sync.WaitGroup
		for caller := range 64 {
			callers.Go(func() {
				for i := caller; i < n; i += 64 {
					if err := do(i); err != nil {
						t.Error(err)
					}
				}
			})
		}
		callers.Wait()
	}
	each(func(i int) (err error) {
		records[i], err = s.Create(t.Context(), record(i*7919%n))
		return err
	})
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error { return tx.Bucket("ledger").Put([]byte("7"), []byte("paid")) }))
	each(func(i int) error {
		if i%10 == 0 {
			return nil
		}
		return s.Delete(t.Context(), records[i].Key, records[i].Version)
	})
	for i := 0; i < n; i += 10 {
		s.left[records[i].Key.String()] = records[i].Version
	}
	return s
}

func record(i int) idem.Record {
	return idem.Record{
		Key: idem.Key{Scope: "order", ID: fmt.Sprintf("%06d", i)}, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour), Value: make([]byte, 300),
	}
}

// requireLeft requires that the store has these records, its row, and nothing wrong with it.
func (s *purged) requireLeft(t *testing.T) {
	t.Helper()
	found := make(map[string]uint64)
	for rec, err := range s.Scan(t.Context(), idem.Query{Prefix: "order/"}) {
		require.NoError(t, err)
		found[rec.Key.String()] = rec.Version
	}
	require.Equal(t, s.left, found)
	require.NoError(t, s.View(t.Context(), func(tx *idem.Tx) error {
		row, err := tx.Bucket("ledger").Get([]byte("7"))
		require.Equal(t, "paid", string(row))
		return err
	}))
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Zero(t, report.Problems, "%v", report.Findings)
}

// TestCompact: what was purged takes no space any more, in the file of a service and in one that only tools use.
func TestCompact(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		config idem.BoltConfig
		n      int
	}{
		"service": {idem.BoltConfig{}, 30_000},
		"tools":   {idem.Internal.Visitor(idem.BoltConfig{}), 10_000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newPurged(t, tt.n, tt.config)
			var done []int64
			sizes, err := s.Compact(t.Context(), func(n, all int64) {
				require.LessOrEqual(t, n, all)
				done = append(done, n)
			})
			require.NoError(t, err)
			require.True(t, slices.IsSorted(done), "%v", done)
			require.NotEmpty(t, done)
			stat, err := os.Stat(s.path)
			require.NoError(t, err)
			require.Equal(t, sizes.After, stat.Size())
			require.Less(t, sizes.After, sizes.Before/4)
			info, err := s.Info(t.Context())
			require.NoError(t, err)
			require.Less(t, sizes.After, 3*info.RecordBytes)
			s.requireLeft(t)
			require.NoError(t, s.Close())
			s.BoltStore, err = idem.OpenBoltStore(t.Context(), s.path, tt.config)
			require.NoError(t, err)
			s.requireLeft(t)
		})
	}
}

// TestCompactInUse compacts a store again and again while callers make records, and removes them.
func TestCompactInUse(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newPurged(t, 20_000, hook.WithJournal(idem.BoltConfig{}))
	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	for caller := range 8 {
		callers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				rec := record(i)
				rec.Key.Scope = fmt.Sprint("caller-", caller)
				made, err := s.Create(t.Context(), rec)
				if err != nil {
					t.Error(err)
					return
				}
				found, err := s.Get(t.Context(), rec.Key)
				if err != nil || found.Version != made.Version {
					t.Errorf("%s has version %d, %v, and not %d", rec.Key, found.Version, err, made.Version)
				}
				if err := s.Delete(t.Context(), rec.Key, made.Version); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for range 5 {
		_, err := s.Compact(t.Context(), nil)
		require.NoError(t, err)
	}
	stop()
	callers.Wait()
	s.requireLeft(t)
}

// TestCompactRefused: what stands against a compaction leaves the store as it was.
func TestCompactRefused(t *testing.T) {
	t.Parallel()
	s := newPurged(t, 5000, idem.BoltConfig{})
	ctx, cancel := context.WithCancel(t.Context())
	first := true
	_, err := s.Compact(ctx, func(int64, int64) {
		if !first {
			return
		}
		first = false
		_, err := s.Compact(t.Context(), nil)
		require.ErrorIs(t, err, idem.ErrBusy, "two at a time")
		cancel()
	})
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, first)
	s.requireLeft(t)
	require.NoError(t, s.Close())
	reader, err := idem.OpenBoltStore(t.Context(), s.path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer reader.Close()
	_, err = reader.Compact(t.Context(), nil)
	require.ErrorIs(t, err, idem.ErrReadOnly)
}

// TestCompactWhileRecordsExpire: it ends although there is always something that has just run out.
func TestCompactWhileRecordsExpire(t *testing.T) {
	t.Parallel()
	s := newPurged(t, 1000, idem.BoltConfig{})
	ctx, stop := context.WithCancel(t.Context())
	var callers, begun sync.WaitGroup
	begun.Add(64)
	for caller := range 64 {
		callers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if i == 50 {
					begun.Done()
				}
				rec := record(i)
				rec.Key.Scope, rec.ExpiresAt = fmt.Sprint("caller-", caller), time.Now().Add(time.Duration(i%20)*time.Millisecond)
				if _, err := s.Create(t.Context(), rec); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	begun.Wait()
	limit, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := s.Compact(limit, nil)
	stop()
	callers.Wait()
	require.NoError(t, err)
}

// TestCloseEndsCompact: closing a store does not wait until it is compacted.
func TestCloseEndsCompact(t *testing.T) {
	t.Parallel()
	s := newPurged(t, 20_000, idem.BoltConfig{})
	closed, steps := make(chan error, 1), 0
	_, err := s.Compact(t.Context(), func(int64, int64) {
		if steps++; steps > 1 {
			return
		}
		go func() { closed <- s.Close() }()
		for {
			if _, err := s.Info(t.Context()); err != nil {
				require.ErrorIs(t, err, idem.ErrClosed)
				return
			}
		}
	})
	require.ErrorIs(t, err, idem.ErrClosed)
	require.LessOrEqual(t, steps, 2)
	require.NoError(t, <-closed)
	s.BoltStore, err = idem.OpenBoltStore(t.Context(), s.path, idem.BoltConfig{})
	require.NoError(t, err)
	s.requireLeft(t)
}
