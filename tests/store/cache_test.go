package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/stores/capability"
	"github.com/idembolt/idem/tests/internal/hook"
)

type cacheOpener func(string, ...idem.Option) (*idem.Guard, error)

// withoutJanitor is for tests that cannot have its commits, which come at random times.
func withoutJanitor(open cacheOpener) cacheOpener {
	return func(path string, opts ...idem.Option) (*idem.Guard, error) {
		return open(path, append(opts, idem.WithJanitor(idem.JanitorConfig{Interval: 24 * time.Hour}))...)
	}
}

// withEachCache runs a test in simulated time, with each way to open a file that has a cache.
func withEachCache(t *testing.T, test func(t *testing.T, open cacheOpener, shared bool)) {
	t.Parallel()
	t.Run("Open", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, idem.Open, false) }) })
	if engine.CanShare {
		t.Run("OpenShared", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, idem.OpenShared, true) }) })
	}
}

// cachedService calls numbered keys.
type cachedService struct {
	*idem.Guard
	t       *testing.T
	path    string
	written int
}

func startCached(t *testing.T, open cacheOpener, c idem.BoltConfig) *cachedService {
	return joinCached(t, open, filepath.Join(hook.MemoryDir(t), "idem.db"), c)
}

func joinCached(t *testing.T, open cacheOpener, path string, c idem.BoltConfig) *cachedService {
	c.Secret = make([]byte, 32) // the count of distinct mismatches depends on it
	g, err := open(path, idem.WithBolt(c))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	synctest.Wait() // for the first sweep of the janitor
	return &cachedService{Guard: g, t: t, path: path}
}

func cachedKey(n int) idem.Key { return idem.Key{Scope: "orders", ID: strconv.Itoa(n)} }

func (s *cachedService) do(n, input, size int) (idem.Result[[]byte], error) {
	return idem.Do(s.t.Context(), s.Guard, cachedKey(n), input, func(context.Context, *idem.Attempt) ([]byte, error) {
		return make([]byte, size), nil
	})
}

// call calls the keys from first to before end, and then saves their counts by writing another.
func (s *cachedService) call(first, end int) {
	for n := first; n < end; n++ {
		_, err := s.do(n, 0, 1000)
		require.NoError(s.t, err)
	}
	time.Sleep(time.Second)
	s.written++
	_, err := s.do(-s.written, 0, 1000)
	require.NoError(s.t, err)
	synctest.Wait()
}

func (s *cachedService) info() idem.BoltInfo {
	info, err := s.Store().(capability.Informer).Info(s.t.Context())
	require.NoError(s.t, err)
	return info
}

func TestOnlyHotKeysStayCached(t *testing.T) {
	withEachCache(t, func(t *testing.T, open cacheOpener, _ bool) {
		const keys = 100
		s := startCached(t, open, idem.BoltConfig{})
		for range 4 {
			s.call(0, keys)
		}
		require.EqualValues(t, 3*keys, s.info().CacheMisses, "a new key is no miss")
		require.Zero(t, s.info().CacheUsedBytes, "three retries make no key hot")

		for range 10 {
			s.call(0, keys)
		}
		hot := s.info()
		for range 12 {
			s.call(0, keys/2)
			time.Sleep(time.Minute)
		}
		require.Equal(t, hot.CacheHits+12*keys/2, s.info().CacheHits)
		require.InEpsilon(t, hot.CacheUsedBytes/2, s.info().CacheUsedBytes, 0.01, "the unused half has left")
		time.Sleep(15 * time.Minute)
		require.Zero(t, s.info().CacheUsedBytes)
	})
}

func TestListBeyondTheCacheDoesNotFillIt(t *testing.T) {
	withEachCache(t, func(t *testing.T, open cacheOpener, _ bool) {
		const cacheBytes = 500 << 10
		s := startCached(t, open, idem.BoltConfig{CacheBytes: cacheBytes})
		for range 12 {
			s.call(0, 450)
		}
		require.Less(t, s.info().CacheUsedBytes, int64(cacheBytes/2))
	})
}

func TestCloseEmptiesTheCache(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startCached(t, idem.Open, idem.BoltConfig{})
		store, err := s.BoltStore()
		require.NoError(t, err)
		_, err = s.do(1, 0, 1000)
		require.NoError(t, err)
		_, err = store.Get(t.Context(), cachedKey(1))
		require.NoError(t, err)
		require.Positive(t, hook.Cache(store).Used())
		require.NoError(t, s.Close())
		require.Zero(t, hook.Cache(store).Used())
	})
}

// onFile calls use with the store of the file, whether or not that is shared.
func (s *cachedService) onFile(use func(*idem.BoltStore) error) {
	if shared, ok := s.Store().(*idem.TransientStore); ok {
		require.NoError(s.t, shared.Use(s.t.Context(), use))
		return
	}
	require.NoError(s.t, use(s.Store().(*idem.BoltStore)))
}

// corruptAndRepair makes the file lose a key's record while it is hot in the cache of reader.
func (s *cachedService) corruptAndRepair(n int, reader *cachedService) {
	ctx, marker := s.t.Context(), fmt.Sprint("corrupt this result ", s.written, reader.written)
	_, err := idem.Do(ctx, s.Guard, cachedKey(n), 0, func(context.Context, *idem.Attempt) ([]byte, error) {
		return []byte(marker), nil
	}, idem.WithForce())
	require.NoError(s.t, err)
	for range 12 {
		reader.call(n, n+1)
	}
	s.onFile(hook.WaitForMerge)
	synctest.Wait()
	rec, err := reader.Store().Get(ctx, cachedKey(n))
	require.NoError(s.t, err)

	content, err := os.ReadFile(s.path)
	require.NoError(s.t, err)
	file, err := os.OpenFile(s.path, os.O_WRONLY, 0)
	require.NoError(s.t, err)
	_, err = file.WriteAt(bytes.ReplaceAll(content, rec.Value, make([]byte, len(rec.Value))), 0)
	require.NoError(s.t, errors.Join(err, file.Close()))
	s.onFile(func(store *idem.BoltStore) error { return hook.Repair(ctx, store) })
}

func (s *cachedService) acceptLoss() {
	loss, err := idem.ParseKey(s.info().Loss)
	require.NoError(s.t, err)
	s.onFile(func(store *idem.BoltStore) error { return store.Discard(s.t.Context(), loss) })
}

// seededAnswers returns every answer to a series of calls, and the hits. On a shared file, a second
// opening stands for another process, because locks and caches belong to an opening.
func seededAnswers(t *testing.T, open cacheOpener, shared bool, seed uint64, cacheBytes int64) (answers []string, hits int64) {
	config := idem.BoltConfig{CacheBytes: cacheBytes, SegmentBytes: hook.MinSegmentBytes}
	random, s := rand.New(rand.NewPCG(seed, 0)), startCached(t, open, config)
	other, began := s, idem.StoreNow(s.Store())
	if shared {
		other = joinCached(t, open, s.path, config)
	}
	note := func(rec idem.Record, err error) {
		answers = append(answers, fmt.Sprint(rec.Key, rec.State, len(rec.Value), rec.Replays, max(rec.LastReplayAt.Sub(began), -1).Round(time.Second),
			rec.Mismatches, rec.DistinctMismatches, errors.Is(err, idem.ErrMismatch), err == nil))
	}
	for step := range 1500 {
		n, caller := random.IntN(8), s
		if random.IntN(12) == 0 {
			caller = other
		}
		var res idem.Result[[]byte]
		var err error
		switch action := random.IntN(100); {
		case step%500 == 300:
			other.corruptAndRepair(n, s)
		case step%500 == 330:
			other.acceptLoss()
		case action < 1:
			res.Record, err = other.Store().Get(t.Context(), cachedKey(n))
			err = errors.Join(err, other.Store().Delete(t.Context(), cachedKey(n), res.Record.Version))
		case action < 3:
			res, err = caller.do(n, random.IntN(3), step)
		case action < 6:
			time.Sleep(time.Second)
		case action < 20: // these fill the journal
			res, err = caller.do(100+step, 0, 2000)
		default:
			res, err = caller.do(n, 0, step)
		}
		synctest.Wait()
		note(res.Record, err)
		note(s.Store().Get(t.Context(), cachedKey(n)))
	}
	return answers, s.info().CacheHits
}

func TestCacheChangesNoAnswer(t *testing.T) {
	withEachCache(t, func(t *testing.T, open cacheOpener, shared bool) {
		for seed := range uint64(3) {
			want, _ := seededAnswers(t, withoutJanitor(open), shared, seed, -1)
			got, hits := seededAnswers(t, withoutJanitor(open), shared, seed, 0)
			require.Equal(t, want, got, "seed %d", seed)
			require.Greater(t, hits, int64(1000))
		}
	})
}

// Nothing is known to leave a stale entry, so the test plants one.
func TestStaleCacheEntryDoesNotOutliveAWrite(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*testing.T, *idem.Guard, idem.Record){
		"Forget": func(t *testing.T, g *idem.Guard, stale idem.Record) {
			require.NoError(t, g.Forget(t.Context(), stale.Key))
		},
		"Swap": func(t *testing.T, g *idem.Guard, stale idem.Record) {
			_, err := g.Store().Swap(t.Context(), stale.Version, stale)
			require.ErrorIs(t, err, idem.ErrConflict)
		},
		"DoTx": func(t *testing.T, g *idem.Guard, stale idem.Record) {
			runs := 0
			_, err := idem.DoTx(t.Context(), g, stale.Key, 0, func(context.Context, *idem.Tx) (int, error) {
				runs++
				require.Equal(t, 1, runs)
				return 0, nil
			}, idem.WithForce())
			require.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startCached(t, idem.Open, idem.BoltConfig{})
				res, err := s.do(1, 0, 10)
				require.NoError(t, err)
				stale, cache := res.Record, hook.Cache(s.Store().(*idem.BoltStore))
				require.NoError(t, s.Forget(t.Context(), stale.Key))
				cache.Fill(cache.Mark(stale.Key), stale.Key, &stale)
				require.Positive(t, cache.Used())
				write(t, s.Guard, stale)
				rec, _ := s.Store().Get(t.Context(), stale.Key)
				require.NotEqual(t, stale.Version, rec.Version)
			})
		})
	}
}

// At the end of a flush, both the file and the journal's segment have the counts.
func TestCountsReadDuringAFlushAreNotCached(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reader atomic.Pointer[idem.BoltStore]
		var reads atomic.Int32
		config := hook.WithJournal(idem.BoltConfig{})
		hook.Of(&config).Commit = func(commit func() error) error {
			err := commit()
			if store := reader.Load(); store != nil {
				hook.Cache(store).Suspend() // empties it
				hook.Cache(store).Resume()
				_, readErr := store.Get(t.Context(), cachedKey(0))
				assert.NoError(t, readErr)
				reads.Add(1)
			}
			return err
		}
		s := startCached(t, withoutJanitor(idem.Open), config)
		store, err := s.BoltStore()
		require.NoError(t, err)
		s.call(0, 1)
		reader.Store(store)
		defer reader.Store(nil)
		for round := range uint64(20) {
			s.call(0, 1)
			// Several flushes are needed: the first has the record itself, and cannot count twice.
			_, err := s.do(1+int(round), 0, 10_000)
			require.NoError(t, err)
			synctest.Wait()
			rec, err := store.Get(t.Context(), cachedKey(0))
			require.NoError(t, err)
			require.Equal(t, round+1, rec.Replays)
		}
		require.Positive(t, reads.Load())
	})
}
