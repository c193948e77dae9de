package engine

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

func TestCorruptTableListNeedsSalvage(t *testing.T) {
	t.Parallel()
	for _, change := range []func(spot){zeroLeaf, func(at spot) { at.item[7] ^= 64 }} {
		s := newHurtStore(t, inRun, time.Hour)
		s.corrupt(change, []byte(run.ItemsBucket))
		before, err := os.ReadFile(s.w.Path)
		require.NoError(t, err)
		err = s.Shrink(t.Context(), func(_, _ int64) {})
		require.ErrorIs(t, err, storage.ErrCorrupt)
		require.ErrorContains(t, err, "idemctl salvage")
		after, err := os.ReadFile(s.w.Path)
		require.NoError(t, err)
		require.True(t, bytes.Equal(before, after), "the file has changed")
		require.Len(t, s.closedKeys(), repairItems)
		require.NoError(t, s.put("new", Absent(), time.Hour), "the journal still takes writes")

		require.NoError(t, s.Close())
		_, err = recovery.Salvage(t.Context(), s.w.Path, s.w.Path+".new")
		require.NoError(t, err)
		s.open(s.w.Path + ".new")
		require.Empty(t, s.closedKeys())
		require.NoError(t, get(t, s.DB, "new"))
	}
}

func TestCopiesAreSealed(t *testing.T) {
	t.Parallel()
	requireSealed := func(f interface {
		io.ReaderAt
		io.Closer
	}, err error,
	) {
		t.Helper()
		require.NoError(t, err)
		meta, err := pagewalk.ReadMeta(f, math.MaxUint64)
		require.NoError(t, err)
		require.True(t, pagewalk.IsSealed(f, meta))
		require.NoError(t, f.Close())
	}
	s := newHurtStore(t, inRun, time.Hour)
	s.rewrite("k00150", time.Hour)
	requireSealed(s.Snapshot(t.Context()))
	if err := s.Shrink(t.Context(), func(_, _ int64) {}); !errors.Is(err, errors.ErrUnsupported) {
		require.NoError(t, err)
		requireSealed(os.Open(s.w.Path))
	}
	require.NoError(t, s.Close())
	_, err := recovery.Salvage(t.Context(), s.w.Path, s.w.Path+".new")
	require.NoError(t, err)
	requireSealed(os.Open(s.w.Path + ".new"))
}
