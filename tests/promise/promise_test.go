// Package promise_test runs the end-to-end checker on the stores that need no server. examples/cluster runs it on the others.
package promise_test

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/promise"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// config has a journal and a cache so small that records soon have to be read from runs.
var config = idem.BoltConfig{SegmentBytes: 64 << 10, CacheBytes: 64 << 10, Secret: []byte("0123456789abcdef0123456789abcdef")}

func TestTorturePromise(t *testing.T) {
	for name, deploy := range map[string]func(*testing.T) promise.System{
		"memory": memory, "file": file, "tiered": tieredFile, "migration": migration,
	} {
		t.Run(name, func(t *testing.T) {
			if name != "file" {
				needs.Time(t)
			}
			t.Parallel()
			torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
				synctest.Test(t, func(t *testing.T) {
					system := deploy(t)
					system.Keys, system.Tick = 150, promise.FakeTime
					promise.Check(t, random, system)
				})
			})
		})
	}
	t.Run("shared file", func(t *testing.T) { // in real time, because callers queue in the kernel
		t.Parallel()
		torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) { promise.Check(t, random, sharedFile(t)) })
		torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) { promise.Check(t, random, sharedJournal(t)) })
	})
}

func newMemory(t *testing.T) idem.Store {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func openFile(t *testing.T, path string) *idem.BoltStore {
	store, err := idem.OpenBoltStore(t.Context(), path, config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func memory(t *testing.T) promise.System {
	store := newMemory(t)
	return promise.System{Stores: []idem.Store{store, store, store}}
}

func file(t *testing.T) promise.System {
	store := openFile(t, filepath.Join(t.TempDir(), "idem.db"))
	return promise.System{
		Stores: []idem.Store{store, store, store},
		File:   func(_ context.Context, use func(*idem.BoltStore) error) error { return use(store) },
		Reopen: func() idem.Store {
			require.NoError(t, store.Close())
			return openFile(t, store.Path())
		},
	}
}

func sharedFile(t *testing.T) promise.System { return sharers(t, false) }

func sharedJournal(t *testing.T) promise.System { return sharers(t, true) }

func sharers(t *testing.T, keepAll bool) promise.System {
	path, patient := filepath.Join(t.TempDir(), "idem.db"), config
	patient.LockTimeout = time.Minute
	open := func(keep bool) *idem.TransientStore {
		patient.KeepOpen = keep
		store, err := idem.OpenTransient(t.Context(), path, patient)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, store.Close()) })
		return store
	}
	share := func() idem.Store {
		guard, err := idem.OpenShared(path, idem.WithBolt(patient))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, guard.Close()) })
		return guard.Store()
	}
	return promise.System{
		Stores: []idem.Store{share(), share(), open(keepAll)},
		File:   open(false).Use,
		Reopen: func() idem.Store { return openFile(t, path) },
		Keys:   16,
		Tick:   promise.RealTime,
	}
}

// tieredFile has two guards that share a front store, and one with a separate front store.
func tieredFile(t *testing.T) promise.System {
	system, shared := file(t), newMemory(t)
	for i, front := range []idem.Store{shared, shared, newMemory(t)} {
		store, err := tiered.New(front, system.Stores[i], tiered.Config{})
		require.NoError(t, err)
		system.Stores[i] = store
	}
	return system
}

func migration(t *testing.T) promise.System {
	from, to := file(t), file(t)
	system := promise.System{File: from.File, Reopen: to.Reopen}
	for i := range from.Stores {
		store, err := migrate.Move(t.Context(), from.Stores[i], to.Stores[i])
		require.NoError(t, err)
		system.Stores = append(system.Stores, store)
	}
	return system
}
