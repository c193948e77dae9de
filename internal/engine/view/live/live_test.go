//go:build unix

package live_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// segmentBytes is the smallest size. A value of a quarter of it bypasses the journal.
const segmentBytes = 64 << 10

func newPath(t *testing.T) string { return filepath.Join(t.TempDir(), "idem.db") }

func serve(t *testing.T, path string) *idem.BoltStore {
	t.Helper()
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{SegmentBytes: segmentBytes, LockTimeout: time.Minute, Grace: 15 * time.Minute})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

func tryInspect(ctx context.Context, path string, session *live.Session) (*idem.BoltStore, error) {
	c := idem.BoltConfig{ReadOnly: true, CacheBytes: -1}
	idem.Internal.Opening(&c).Session = session
	return idem.OpenBoltStore(ctx, path, c)
}

func inspect(t *testing.T, path string) *idem.BoltStore {
	t.Helper()
	s, err := tryInspect(t.Context(), path, new(live.Session))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

func keyOf(i int) idem.Key { return idem.Key{Scope: "s", ID: fmt.Sprintf("%05d", i)} }

func completed(s *idem.BoltStore, key idem.Key, value []byte) idem.Record {
	now := s.Now()
	return idem.Record{Key: key, State: idem.Completed, Attempt: 1, CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour), Value: value}
}

// fill writes enough records, one by one, for the service to begin its journal.
func fill(t *testing.T, s *idem.BoltStore) (records int) {
	t.Helper()
	for ; records < 50; records++ {
		_, err := s.Create(t.Context(), completed(s, keyOf(records), fmt.Appendf(nil, "value %d.", records)))
		require.NoError(t, err)
	}
	require.FileExists(t, s.Path()+".journal")
	return records
}

func all(t *testing.T, s *idem.BoltStore) map[idem.Key]idem.Record {
	t.Helper()
	found, last := make(map[idem.Key]idem.Record), ""
	for rec, err := range s.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		require.Greater(t, rec.Key.String(), last)
		found[rec.Key], last = rec, rec.Key.String()
	}
	return found
}

// churn takes each key through numbered steps: small values, large values and deletions.
type churn struct {
	acknowledged [120]atomic.Uint64
	versions     [120]uint64
}

func deletes(step uint64) bool { return step%5 == 0 }

func (c *churn) step(ctx context.Context, s *idem.BoltStore, i int) (err error) {
	step, size := c.acknowledged[i].Load()+1, 600
	if (step+uint64(i))%13 == 0 {
		size = segmentBytes / 3
	}
	rec := completed(s, keyOf(i), binary.BigEndian.AppendUint64(make([]byte, size), step))
	switch {
	case deletes(step):
		err = s.Delete(ctx, rec.Key, c.versions[i])
	case deletes(step - 1):
		rec, err = s.Create(ctx, rec)
	default:
		rec, err = s.Swap(ctx, c.versions[i], rec)
	}
	if err == nil {
		c.versions[i] = rec.Version
		c.acknowledged[i].Store(step)
	}
	return err
}

// life is one opening of the service, with a compaction in its middle.
func (c *churn) life(ctx context.Context, path string) error {
	s, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{SegmentBytes: segmentBytes, LockTimeout: time.Minute})
	if err != nil {
		return err
	}
	var compacting sync.WaitGroup
	var compacted error
	for n := 0; n < 700 && err == nil; n++ {
		if n == 350 {
			compacting.Go(func() { _, compacted = s.Compact(ctx, func(int64, int64) {}) })
		}
		i := n * 7 % len(c.versions)
		if err = c.step(ctx, s, i); err == nil && n%3 == 0 { // while the journal has the previous step
			err = c.step(ctx, s, i)
		}
	}
	compacting.Wait()
	return errors.Join(err, compacted, s.Close())
}

// verify requires that a read shows a step from the one acknowledged before it to the one in progress after it.
func (c *churn) verify(t *testing.T, i int, before uint64, value []byte) {
	t.Helper()
	after := c.acknowledged[i].Load() + 1
	if value == nil {
		require.True(t, deletes(before) || before/5 != after/5, "key %d is missing between steps %d and %d", i, before, after)
		return
	}
	step := binary.BigEndian.Uint64(value[len(value)-8:])
	require.True(t, before <= step && step <= after, "key %d shows step %d, not %d to %d", i, step, before, after)
}

func TestReadsSurviveEverythingAServiceDoes(t *testing.T) {
	needs.Time(t)
	path, c, session := newPath(t), new(churn), new(live.Session)
	require.NoError(t, serve(t, path).Close())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range torture.Size(12, 2) {
			if err := c.life(t.Context(), path); t.Context().Err() != nil || !assert.NoError(t, err) {
				return
			}
		}
	}()
	t.Cleanup(func() { <-done })
	for round, last := 0, false; !last; round++ {
		select {
		case <-done:
			last = true
		default:
		}
		var before [len(c.versions)]uint64
		for i := range before {
			before[i] = c.acknowledged[i].Load()
		}
		if round%4 == 0 {
			session = new(live.Session)
		}
		s, err := tryInspect(t.Context(), path, session)
		require.NoError(t, err)
		found := all(t, s)
		for i := range before {
			c.verify(t, i, before[i], found[keyOf(i)].Value)
			rec, err := s.Get(t.Context(), keyOf(i))
			if !errors.Is(err, idem.ErrNotFound) {
				require.NoError(t, err)
			}
			c.verify(t, i, before[i], rec.Value)
		}
		_, err = s.Info(t.Context())
		require.NoError(t, errors.Join(err, s.Close()))
	}
}

func restored(t *testing.T, made *idem.Snapshot) *idem.BoltStore {
	t.Helper()
	data, err := io.ReadAll(made)
	require.NoError(t, errors.Join(err, made.Close()))
	path := newPath(t)
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return serve(t, path)
}

func TestTheHigherVersionWins(t *testing.T) {
	path, large := newPath(t), make([]byte, segmentBytes/3)
	service := serve(t, path)
	fill(t, service)
	for i, values := range [][][]byte{{{1}, large}, {large, {2}}, {{3}, large, nil}, {{4}, large, {5}}} {
		rec, err := service.Get(t.Context(), keyOf(40+i))
		for _, value := range values {
			require.NoError(t, err)
			if value == nil {
				err = service.Delete(t.Context(), rec.Key, rec.Version)
			} else {
				rec, err = service.Swap(t.Context(), rec.Version, completed(service, rec.Key, value))
			}
		}
		require.NoError(t, err)
	}
	want, s := all(t, service), inspect(t, path)
	require.Equal(t, want, all(t, s))
	for i := range 50 {
		rec, _ := s.Get(t.Context(), keyOf(i))
		require.Equal(t, want[keyOf(i)], rec)
	}
	made, err := s.Snapshot(t.Context())
	require.NoError(t, err)
	require.Equal(t, want, all(t, restored(t, made)))
}

func TestAReaderChangesNothing(t *testing.T) {
	path, ctx := newPath(t), t.Context()
	service := serve(t, path)
	records := fill(t, service)
	contents := func() (both [][]byte) {
		for _, name := range []string{path, path + ".journal"} {
			data, err := os.ReadFile(name)
			require.NoError(t, err)
			both = append(both, data)
		}
		return both
	}
	before, s := contents(), inspect(t, path)
	require.Len(t, all(t, s), records)
	want, err := service.Info(ctx)
	require.NoError(t, err)
	info, err := s.Info(ctx)
	require.NoError(t, err)
	require.WithinDuration(t, want.Now, info.Now, time.Minute)
	info.Now, info.UsedBytes = want.Now, want.UsedBytes
	require.Equal(t, want, info, "the reader has no grace period or warning of its own")
	made, err := s.Snapshot(ctx)
	require.NoError(t, err)
	require.NoError(t, made.Close())

	_, created := s.Create(ctx, completed(s, keyOf(records), nil))
	_, expired := s.Expire(ctx, 1)
	_, compacted := s.Compact(ctx, func(int64, int64) {})
	updated := s.Update(ctx, func(*idem.Tx) error { return nil })
	for _, err := range []error{created, expired, compacted, updated, s.Delete(ctx, keyOf(0), 1), s.Discard(ctx, keyOf(0)), s.SkipVersions(ctx, 99)} {
		require.ErrorIs(t, err, idem.ErrReadOnly)
	}
	_, err = s.Check(ctx)
	require.ErrorIs(t, err, idem.ErrLocked)
	require.True(t, assert.ObjectsAreEqual(before, contents()))

	require.NoError(t, service.Close())
	next, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{LockTimeout: -1})
	require.NoError(t, err, "the open reader holds no lock")
	require.NoError(t, next.Close())
	require.Len(t, all(t, s), records)
}

func TestReadOnlyStillNeedsTheLock(t *testing.T) {
	path := newPath(t)
	serve(t, path)
	_, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true, LockTimeout: -1})
	require.ErrorIs(t, err, idem.ErrLocked)
}

func TestACorruptJournalIsNotItsEnd(t *testing.T) {
	for _, value := range []string{"value 32.", "value 45."} { // the first batch, and a later one
		path := newPath(t)
		fill(t, serve(t, path))
		data, err := os.ReadFile(path + ".journal")
		require.NoError(t, err)
		at := bytes.Index(data, []byte(value))
		require.Positive(t, at)
		data[at] ^= 1
		require.NoError(t, os.WriteFile(path+".journal", data, 0o600))
		_, err = tryInspect(t.Context(), path, new(live.Session))
		require.ErrorIs(t, err, idem.ErrCorrupt)
	}
}

func claim(t *testing.T, s *idem.BoltStore, i int) idem.Key {
	t.Helper()
	rec := completed(s, keyOf(i), nil)
	rec.State, rec.Owner, rec.LeaseUntil = idem.Processing, s.Owner()+"#1", rec.ExpiresAt
	_, err := s.Create(t.Context(), rec)
	require.NoError(t, err)
	return rec.Key
}

func isRunning(t *testing.T, path string, key idem.Key) bool {
	t.Helper()
	s := inspect(t, path)
	rec, err := s.Get(t.Context(), key)
	require.NoError(t, err)
	return idem.Running(s, rec)
}

func TestOnlyTheHoldersAttemptsRun(t *testing.T) {
	path := newPath(t)
	first := serve(t, path)
	left := claim(t, first, 1)
	require.True(t, isRunning(t, path, left))
	require.NoError(t, first.Close())

	second := serve(t, path)
	require.Equal(t, runtime.GOOS != "linux", isRunning(t, path, left), "before a commit, only the announcement tells")
	running := claim(t, second, 2)
	require.True(t, isRunning(t, path, running))
	require.False(t, isRunning(t, path, left))
	require.NoError(t, second.Close())

	silent, err := idem.OpenBoltStore(t.Context(), path, idem.Internal.Visitor(idem.BoltConfig{})) // like an earlier release, it announces nothing
	require.NoError(t, err)
	defer func() { assert.NoError(t, silent.Close()) }()
	require.True(t, isRunning(t, path, claim(t, silent, 3)))
	require.False(t, isRunning(t, path, left))
}
