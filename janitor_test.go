package idem

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine"
)

// Like a janitor, a burst of writes does not rewrite a run for one record that has just expired.
func TestExpiryAfterSharedWritesIsHousekeeping(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		expiredFor time.Duration
		left       int
	}{
		"expired for a minute": {expiredFor: time.Minute, left: 1},
		"expired for two days": {expiredFor: 48 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const (
					lasting = 16 // one record is less than an eighth of the run
					burst   = 32 // fewer writes only merge, whether or not they are housekeeping
					month   = 30 * 24 * time.Hour
				)
				ctx, path := t.Context(), filepath.Join(t.TempDir(), "idem.db")
				create := func(s *BoltStore, scope string, n int, retention time.Duration) {
					for i := range n {
						_, err := s.Create(ctx, Record{Key: Key{scope, fmt.Sprint(i)}, State: Completed, ExpiresAt: s.Now().Add(retention)})
						require.NoError(t, err)
					}
				}
				service, err := OpenBoltStore(ctx, path, BoltConfig{SegmentBytes: minSegmentBytes, opening: engine.Opening{Hooks: engine.Hooks{LogAfter: -1}}})
				require.NoError(t, err)
				create(service, "brief", 1, time.Hour)
				create(service, "lasting", lasting, month)
				require.NoError(t, service.db.Flush(ctx))
				require.NoError(t, service.Close())

				visitor, err := OpenBoltStore(ctx, path, Internal.Visitor(BoltConfig{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, visitor.Close()) }()
				time.Sleep(time.Hour + tt.expiredFor)
				write := withExpiry(ctx, func(s *BoltStore) error {
					create(s, "burst", burst, month)
					return nil
				})
				require.NoError(t, write(visitor))

				left, err := visitor.Expire(ctx, 1024)
				require.NoError(t, err)
				require.Equal(t, tt.left, left, "expired records that the burst left")
			})
		})
	}
}

// shrinkingStore needs that many turns of a second to shrink its file.
type shrinkingStore struct {
	Store
	turns int
}

func (s *shrinkingStore) Expire(ctx context.Context, _ int) (int, error) {
	if s.turns > 0 {
		time.Sleep(time.Second)
		s.turns--
		rules.UnfinishedHousekeeping(ctx).Store(s.turns > 0)
	}
	return 0, nil
}

func TestJanitorEndsRoundsWhileAFileShrinks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, rounds := &shrinkingStore{turns: 100}, 0
		j, err := StartJanitor(store, JanitorConfig{OnRound: func(int, error) { rounds++ }})
		require.NoError(t, err)
		time.Sleep(5 * time.Minute)
		require.NoError(t, j.Close())
		require.Zero(t, store.turns)
		require.Equal(t, 5, rounds, "one a minute, and the one that finishes")
	})
}
