//go:build unix

package tests

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// storeChunked creates the records KIND/0, KIND/1 and so on, each with one chunk. The kind is run or http.
func (s *shop) storeChunked(name string, count int) {
	const size, writers = 70_000, 50
	value, err := json.Marshal(result.Command{Stored: &result.StoredOutput{Version: 1, Records: 1, Bytes: size}})
	if name == kind.HTTP {
		value, err = (&idemhttp.Response{Status: 200, Omitted: idemhttp.InChunks, ChunkSet: 1, Chunks: 1, Length: size}).MarshalBinary()
	}
	require.NoError(s.t, err)
	chunkKind, _ := kind.PartsOf(name, value)
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(s.t, err)
	errs := make([]error, count)
	var all sync.WaitGroup
	for i := range count {
		all.Go(func() {
			key, now := idem.Key{Scope: name, ID: fmt.Sprint(i)}, store.Now()
			w := result.NewChunkWriter(store, result.Chunks{Kind: chunkKind, Key: key, Version: 1}, size, time.Hour)
			w.Add(make([]byte, size))
			w.Finish()
			_, err := store.Create(s.t.Context(), idem.Record{
				Key: key, Kind: name, State: idem.Completed, Value: value, CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
			})
			errs[i] = errors.Join(err, w.Err())
		})
		if i%writers == 0 {
			all.Wait()
		}
	}
	all.Wait()
	require.NoError(s.t, errors.Join(append(errs, store.Close())...))
}

// chunkOwners returns the key that each stored chunk belongs to.
func (s *shop) chunkOwners() (owners []string) {
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{ReadOnly: true})
	require.NoError(s.t, err)
	for rec, err := range store.Scan(s.t.Context(), idem.Query{OmitValues: true}) {
		require.NoError(s.t, err)
		if kind.IsPart(rec.Kind) {
			owners = append(owners, rec.Note)
		}
	}
	require.NoError(s.t, store.Close())
	return owners
}

func TestPurgeOfAKeySweepsOnlyItsChunks(t *testing.T) {
	t.Parallel()
	for _, name := range []string{kind.Run, kind.HTTP} {
		s := newShop(t)
		s.storeChunked(name, 3)
		store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.Internal.Visitor(idem.BoltConfig{}))
		require.NoError(t, err)
		orphaned, err := store.Get(t.Context(), idem.Key{Scope: name, ID: "1"})
		require.NoError(t, err)
		require.NoError(t, errors.Join(store.Delete(t.Context(), orphaned.Key, orphaned.Version), store.Close()))

		code, _, errOut := s.run("purge", name+"/0", "--yes")
		require.Zero(t, code, errOut)
		require.ElementsMatch(t, []string{name + "/1", name + "/2"}, s.chunkOwners())
		code, _, errOut = s.run("compact")
		require.Zero(t, code, errOut)
		require.Equal(t, []string{name + "/2"}, s.chunkOwners())
	}
}

func TestRunsSucceedDuringAPurgeOfLargeOutputs(t *testing.T) {
	needs.Time(t)
	outputs := 3000
	if testing.Short() {
		outputs = 200
	}
	s := newShop(t)
	s.storeChunked(kind.Run, outputs)
	const atOnce, size = 4, 70_000
	runRound := func(round int) {
		codes, outs := s.all(atOnce, func(i int) []string {
			script := fmt.Sprintf("echo ran >> effects; head -c %d /dev/zero", size)
			return []string{"run", "--scope", "job", "--key", fmt.Sprintf("%d-%d", round, i), "--", "sh", "-c", script}
		})
		require.Equal(t, map[int]int{0: atOnce}, codes)
		for _, out := range outs {
			require.Equal(t, size, len(out))
		}
	}

	purge := s.start("purge", "--scope", kind.Run, "--yes")
	ended := make(chan error, 1)
	go func() { ended <- purge.Wait() }()
	rounds := 0
	for ; rounds == 0 || len(ended) == 0; rounds++ {
		runRound(rounds)
	}
	require.NoError(t, <-ended, purge.err)

	for round := range rounds {
		runRound(round)
	}
	require.Len(t, s.lines("effects"), rounds*atOnce, "every job was recorded, and replays its output")
	require.Len(t, s.chunkOwners(), rounds*atOnce)
}
