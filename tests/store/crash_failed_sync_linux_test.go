package store_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// syncRole is a way to open a store.
type syncRole struct {
	name      string
	config    idem.BoltConfig
	transient bool
	wrap      func(*idem.BoltStore) idem.Store // may be nil
}

var (
	syncService = syncRole{name: "service"}
	syncVisitor = syncRole{name: "visitor", transient: true}
	syncSharer  = syncRole{name: "sharer", transient: true, config: idem.BoltConfig{KeepOpen: true}}
	syncReader  = syncRole{name: "reader", config: idem.BoltConfig{ReadOnly: true}}
	syncRetry   = syncRole{name: "the same handle"}
)

// TestCrashAfterEachFailedSync fails each sync of a script in turn. The store is then reopened, read and written, and the power is cut
// after each of those calls and before each sync. Whatever any opening has acknowledged or returned must survive.
func TestCrashAfterEachFailedSync(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, first := range []syncRole{syncService, syncVisitor, syncSharer} {
		for i, next := range []syncRole{syncService, syncVisitor, syncSharer, syncReader, syncRetry} {
			if next.name == syncRetry.name && !first.transient {
				continue // a service is poisoned
			}
			t.Run(first.name+", then "+next.name, func(t *testing.T) {
				t.Parallel()
				n, step := 1, torture.Size(1, 5)
				for n += i % step; failNthSync(t, first, next, n, false); n += step {
					if first.name == syncSharer.name { // it recovers by itself, unless that fails too
						failNthSync(t, first, next, n, true)
					}
				}
				require.Greater(t, n, 12)
			})
		}
	}
}

// syncScript writes a few keys again and again. Its fields below cache are guarded by cache.mu.
type syncScript struct {
	t     *testing.T
	store idem.Store
	close func() error
	step  int

	cache    *pageCache
	possible map[string][]string // values by key; "" is none
	cuts     []syncCut
}

type syncCut struct {
	image    diskImage
	possible map[string][]string
}

// failNthSync reports whether there was such a sync. A lasting fault also fails the following ones, until the store is reopened.
func failNthSync(t *testing.T, first, next syncRole, n int, lasting bool) (fired bool) {
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
	s := &syncScript{t: t, cache: newPageCache(t, path), possible: map[string][]string{"k0": {""}, "k1": {""}, "k2": {""}}}
	syncs, random := 0, rand.New(rand.NewPCG(uint64(n), 0))
	s.cache.syncing = func() bool {
		if syncs++; syncs > n {
			s.cut(func() bool { return random.IntN(2) == 0 })
		}
		return syncs == n || syncs > n && lasting
	}
	err := s.open(first)
	for err == nil && s.step < 10 {
		err = s.write()
	}
	if next.name != syncRetry.name || err == nil {
		err = errors.Join(err, s.close())
	}
	if err != nil {
		require.ErrorIs(t, err, syscall.EIO)
		require.NotErrorIs(t, err, idem.ErrFull)
		require.ErrorContains(t, err, "check the disk")
	}
	s.locked(func() { fired, lasting = syncs >= n, false })
	if !fired {
		return false
	}

	if next.name != syncRetry.name {
		require.NoError(t, s.open(next), "sync %d", n)
	}
	s.read()
	if !next.config.ReadOnly {
		require.NoError(t, s.write(), "sync %d", n)
		s.locked(func() { s.cut(func() bool { return false }) })
	}
	require.NoError(t, s.close(), "sync %d", n)
	for i, c := range s.cuts {
		c.verify(t, path+".image", fmt.Sprintf("sync %d, cut %d of %d", n, i, len(s.cuts)))
	}
	return true
}

func (s *syncScript) locked(fn func()) {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	fn()
}

func (s *syncScript) cut(reaches func() bool) {
	s.cuts = append(s.cuts, syncCut{s.cache.cutPower(reaches), maps.Clone(s.possible)})
}

func (s *syncScript) open(role syncRole) error {
	c := hook.With(role.config, s.cache.hooks())
	c.SegmentBytes, c.CacheBytes, hook.Of(&c).LogAfter = hook.MinSegmentBytes, -1, 2
	if c.KeepOpen {
		hook.Of(&c).LogAfter = -1
	}
	s.close = func() error { return nil }
	if role.transient {
		store, err := idem.OpenTransient(s.t.Context(), s.cache.path, c)
		if err == nil {
			s.store, s.close = store, store.Close
		}
		return err
	}
	store, err := idem.OpenBoltStore(s.t.Context(), s.cache.path, c)
	if err == nil {
		s.store, s.close = store, store.Close
	}
	if err == nil && role.wrap != nil {
		s.store = role.wrap(store)
	}
	return err
}

// write replaces one key. Five writes fill a segment of the journal.
func (s *syncScript) write() error {
	s.step++
	id, value := fmt.Sprintf("k%d", s.step%len(s.possible)), faultValue(s.step, 12_000)
	old, err := s.store.Get(s.t.Context(), faultKey(id))
	s.locked(func() { s.possible[id] = append([]string{value}, s.possible[id]...) })
	switch {
	case err == nil:
		_, err = s.store.Swap(s.t.Context(), old.Version, completed(id, value))
	case errors.Is(err, idem.ErrNotFound):
		_, err = s.store.Create(s.t.Context(), completed(id, value))
	}
	if err == nil {
		s.locked(func() { s.possible[id] = []string{value} })
	}
	return err
}

// read resolves the write that failed: callers act on what they read.
func (s *syncScript) read() {
	for id := range s.possible {
		value := storedValue(s.t, s.store, id)
		require.Contains(s.t, s.possible[id], value)
		s.locked(func() { s.possible[id] = []string{value} })
	}
	s.locked(func() { s.cut(func() bool { return false }) })
}

func storedValue(t *testing.T, s idem.Store, id string) string {
	rec, err := s.Get(t.Context(), faultKey(id))
	if !errors.Is(err, idem.ErrNotFound) {
		require.NoError(t, err)
	}
	return string(rec.Value)
}

func (c syncCut) verify(t *testing.T, path, moment string) {
	c.image.write(t, path)
	s, err := idem.OpenBoltStore(t.Context(), path, crashConfig)
	require.NoError(t, err, moment)
	for id, possible := range c.possible {
		if value := storedValue(t, s, id); !slices.Contains(possible, value) {
			t.Fatalf("%s: %s is %.10q, want one of %.10q", moment, id, value, possible)
		}
	}
	report, err := s.Check(t.Context())
	require.NoError(t, err, moment)
	require.Zero(t, report.Problems, "%s: %v", moment, report.Findings)
	require.NoError(t, s.Close(), moment)
}
