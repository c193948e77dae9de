package store_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

func TestCompactionKeepsAppendedCounts(t *testing.T) {
	t.Parallel()
	r := newReplayedStore(t)
	for range 2 { // the second time, the appendix makes the file longer
		r.replay()
		s := r.open(idem.Internal.Visitor(idem.BoltConfig{}))
		require.NoError(t, idem.Internal.Engine(s).Shrink(t.Context(), func(_, _ int64) {}))
		r.requireCounts(s)
		require.NoError(t, s.Close())
	}
	require.Zero(t, r.commits)
}

func TestFailureToFoldCounts(t *testing.T) {
	t.Parallel()
	for failure, want := range map[syscall.Errno]error{syscall.ENOSPC: nil, syscall.EIO: idem.ErrPoisoned} {
		r := newReplayedStore(t)
		r.replay()
		commits := 0
		s := r.open(hook.With(idem.Internal.Visitor(idem.BoltConfig{}), engine.Hooks{Commit: func(next func() error) error {
			if commits++; commits == 1 {
				return failure
			}
			return next()
		}}))
		rec, err := s.Get(t.Context(), replayedKey(9))
		require.NoError(t, err)
		require.ErrorIs(t, s.Delete(t.Context(), rec.Key, rec.Version), want, failure)
	}
}
