package guard_test

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// The comment on Record.Replays names these stores. Those on servers are no EventRecorder.
func TestStoresThatCountReplays(t *testing.T) {
	t.Parallel()
	config := idem.BoltConfig{Secret: make([]byte, 32)}
	memory := func() idem.Store { return idem.NewMemoryStore(idem.MemoryConfig{}) }
	file := func(path string) *idem.BoltStore {
		s, err := idem.OpenBoltStore(t.Context(), path, config)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	key := idem.Key{Scope: "s", ID: "k"}
	call := func(s idem.Store) {
		g, err := idem.New(s)
		require.NoError(t, err)
		for _, input := range []int{1, 1, 2} {
			_, err = idem.Do(t.Context(), g, key, input, func(context.Context, *idem.Attempt) (int, error) { return 0, nil })
		}
		require.ErrorIs(t, err, idem.ErrMismatch)
		require.NoError(t, g.Close())
	}
	counts := func(s idem.Store) [2]uint64 {
		rec, err := s.Get(t.Context(), key)
		require.NoError(t, err)
		return [2]uint64{rec.Replays, rec.Mismatches}
	}

	inMemory := memory()
	call(inMemory)
	require.Zero(t, counts(inMemory))

	for name, wrap := range map[string]func(*idem.BoltStore) (idem.Store, error){
		"file":   func(s *idem.BoltStore) (idem.Store, error) { return s, nil },
		"tiered": func(s *idem.BoltStore) (idem.Store, error) { return tiered.New(memory(), s, tiered.Config{}) },
		"migrating": func(s *idem.BoltStore) (idem.Store, error) {
			return migrate.Move(t.Context(), s, file(filepath.Join(t.TempDir(), "new.db")))
		},
	} {
		s := file(filepath.Join(t.TempDir(), "idem.db"))
		wrapped, err := wrap(s)
		require.NoError(t, err)
		call(wrapped)
		require.Equal(t, [2]uint64{1, 1}, counts(s), name)
	}

	path := filepath.Join(t.TempDir(), "idem.db")
	transient, err := idem.OpenTransient(t.Context(), path, config)
	require.NoError(t, err)
	call(transient)
	require.NoError(t, transient.Close()) // it shows them once they are saved
	require.Equal(t, [2]uint64{1, 1}, counts(file(path)))
}
