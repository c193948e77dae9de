package engine

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/run"
)

func TestCorruptTableList(t *testing.T) {
	t.Parallel()
	for _, change := range []func(spot){zeroLeaf, func(at spot) { at.item[7] ^= 64 }} {
		s := newHurtStore(t, inRun, time.Hour)
		s.corrupt(change, []byte(run.ItemsBucket))
		for i := range 100 {
			require.NoError(t, s.put(fmt.Sprint("new", i), Absent(), time.Hour))
		}
		require.NoError(t, s.Flush(t.Context()))
		_, err := s.merger.Step(merge.NewJob(s.w.Current().Runs))
		require.NoError(t, err)
		require.Empty(t, s.closedKeys())
		s.requireSound()
	}
}

func TestTableWithoutListOrRoot(t *testing.T) {
	t.Parallel()
	s := newHurtStore(t, inRun, time.Hour)
	s.corrupt(func(at spot) { clear(at.root) }, nil, []byte(run.ItemsBucket))
	require.NoError(t, s.w.Repair(t.Context()))
	require.Len(t, s.closedKeys(), repairItems)
	s.requireSound()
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
