package result

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func newStore(t *testing.T) idem.Store {
	t.Helper()
	s := idem.NewMemoryStore(idem.MemoryConfig{})
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func value(id string) Chunks {
	return Chunks{Kind: "test.chunk", Key: idem.Key{Scope: "s", ID: id}, Version: 7}
}

func read(t *testing.T, store idem.Store, v Chunks) (all []byte) {
	t.Helper()
	for chunk, err := range v.Read(t.Context(), store) {
		require.NoError(t, err)
		all = append(all, chunk...)
	}
	return all
}

func TestWriterKeepsAllOrNothing(t *testing.T) {
	t.Parallel()
	data := bytes.Repeat([]byte("0123456789"), ChunkSize/4) // more than two chunks
	for _, tt := range []struct {
		length, chunks int
	}{{0, 0}, {1, 1}, {ChunkSize, 1}, {ChunkSize + 1, 2}, {2 * ChunkSize, 2}, {2*ChunkSize + 1, 0}} {
		store := newStore(t)
		w := NewChunkWriter(store, value("k"), 2*ChunkSize, time.Hour)
		sent := data[:tt.length]
		for rest := sent; len(rest) > 0; {
			n := min(len(rest), 100_003)
			w.Add(rest[:n])
			rest = rest[n:]
		}
		for range 2 {
			n, ok := w.Finish()
			require.Equal(t, tt.length <= 2*ChunkSize, ok, tt)
			require.Equal(t, tt.chunks, n, tt)
		}
		n, err := value("k").Count(t.Context(), store)
		require.NoError(t, err)
		require.Equal(t, tt.chunks, n, tt)
		if tt.length <= 2*ChunkSize {
			require.True(t, bytes.Equal(sent, read(t, store, value("k"))), tt)
		}
		require.Empty(t, read(t, store, value("another key")))
	}
}

// TestSweepKeepsWhatIsReferredTo also when the reader of records fails on others.
func TestSweepKeepsWhatIsReferredTo(t *testing.T) {
	t.Parallel()
	store := newStore(t)
	now := idem.StoreNow(store)
	for _, id := range []string{"kept", "forgotten", "gone"} {
		w := NewChunkWriter(store, value(id), ChunkSize, time.Hour)
		w.Add([]byte(id))
		_, ok := w.Finish()
		require.True(t, ok)
		if id == "gone" {
			continue
		}
		_, err := store.Create(t.Context(), idem.Record{
			Key: value(id).Key, State: idem.Completed, Kind: "test", Attempt: 1, Value: []byte(id),
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		require.NoError(t, err)
	}
	for range 2 {
		require.NoError(t, SweepChunks(t.Context(), store, "test.chunk", func(rec idem.Record) (uint64, bool) { return 7, string(rec.Value) == "kept" }))
		require.Equal(t, "kept", string(read(t, store, value("kept"))))
		require.Empty(t, read(t, store, value("forgotten")))
		require.Empty(t, read(t, store, value("gone")))
	}
}

// write stores a value of n chunks, each full of its number.
func write(t *testing.T, store idem.Store, v Chunks, n int) {
	t.Helper()
	w := NewChunkWriter(store, v, int64(n)*ChunkSize, time.Hour)
	for i := range n {
		w.Add(bytes.Repeat([]byte{'0' + byte(i)}, ChunkSize))
	}
	_, ok := w.Finish()
	require.True(t, ok)
}

func TestReadStopsAtAGap(t *testing.T) {
	t.Parallel()
	for gone, want := range []string{"", "0", "01"} {
		store := newStore(t)
		write(t, store, value("k"), 4)
		rec, err := store.Get(t.Context(), value("k").chunk(gone))
		require.NoError(t, err)
		require.NoError(t, store.Delete(t.Context(), rec.Key, rec.Version))
		got, end := "", error(nil)
		for chunk, err := range value("k").Read(t.Context(), store) {
			if end = err; err == nil {
				got += string(chunk[:1])
			}
		}
		require.ErrorIs(t, end, ErrChunkMissing)
		require.Equal(t, want, got)
	}
}

func TestSweepKeyLeavesOthers(t *testing.T) {
	t.Parallel()
	store := newStore(t)
	later := value("k")
	later.Version++
	for _, v := range []Chunks{value("k"), later, value("other")} {
		write(t, store, v, 2)
	}
	none := func(idem.Record) (uint64, bool) { return 0, false }
	require.NoError(t, SweepChunksOf(t.Context(), store, "test.chunk", value("k").Key, none))
	require.Empty(t, read(t, store, value("k")))
	require.Empty(t, read(t, store, later))
	require.Len(t, read(t, store, value("other")), 2*ChunkSize)
}

func TestParse(t *testing.T) {
	t.Parallel()
	version, n, ok := ParseChunkKey(value("k").chunk(12))
	require.True(t, ok)
	require.EqualValues(t, 7, version)
	require.Equal(t, 12, n)
	for _, id := range []string{"", "k", "·a·b·c", "·a·7·c", "a·a·7·1", "·a·7·1·2"} {
		_, _, ok := ParseChunkKey(idem.Key{Scope: "test.chunk", ID: id})
		require.False(t, ok, id)
	}
}

// failing refuses every write but the first.
type failing struct {
	idem.Store
	writes int
}

func (s *failing) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if s.writes++; s.writes > 1 {
		return idem.Record{}, errors.New("disk on fire")
	}
	return s.Store.Create(ctx, rec)
}

func TestWriterLeavesNothingWhenTheStoreFails(t *testing.T) {
	t.Parallel()
	store := &failing{Store: newStore(t)}
	w := NewChunkWriter(store, value("k"), 4*ChunkSize, time.Hour)
	w.Add(make([]byte, 3*ChunkSize))
	_, ok := w.Finish()
	require.False(t, ok)
	require.Empty(t, read(t, store.Store, value("k")))
}

// owners is a store that knows which owners are alive.
type owners struct {
	idem.Store
	alive func() bool
}

func (owners) Owner() string       { return "sweeper" }
func (s owners) Alive(string) bool { return s.alive() }

func TestSweepKeepsWhatMayBeAcknowledged(t *testing.T) {
	t.Parallel()
	for owner, size := range map[string]int{"stalled": ChunkSize, "finishes and exits": ChunkSize, "died": 0} {
		store := newStore(t)
		past := idem.StoreNow(store).Add(-time.Minute)
		claim, err := store.Create(t.Context(), idem.Record{
			Key: value("k").Key, State: idem.Processing, Owner: "o", StartedAt: past, LeaseUntil: past, ExpiresAt: past.Add(time.Hour),
		})
		require.NoError(t, err)
		write(t, store, value("k"), 1)
		alive := func() bool {
			if owner == "finishes and exits" {
				claim.State = idem.Completed
				_, err := store.Swap(t.Context(), claim.Version, claim)
				require.NoError(t, err)
			}
			return owner == "stalled"
		}
		require.NoError(t, SweepChunks(t.Context(), owners{store, alive}, "test.chunk", func(idem.Record) (uint64, bool) { return 7, true }))
		require.Equal(t, size, len(read(t, store, value("k"))), owner)
	}
}
