package engine

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
)

// TestIdleService: a service that has only counts to store commits only if the time matters.
func TestIdleService(t *testing.T) {
	t.Parallel()
	served := format.Grace{Default: time.Minute}
	for name, tt := range map[string]struct {
		first, second format.Grace
		kept, down    time.Duration
		commits       int
	}{
		"on probation": {
			first:  format.Grace{Default: time.Minute, Probation: time.Minute},
			second: format.Grace{Default: time.Minute, Probation: time.Minute},
			kept:   48 * time.Hour, down: 24 * time.Hour,
		},
		"after a short downtime":    {first: served, second: served, kept: time.Hour, down: time.Minute},
		"after a long downtime":     {first: served, second: served, kept: 48 * time.Hour, down: 2 * time.Hour, commits: 1},
		"an item expired meanwhile": {first: served, second: served, kept: time.Second, down: time.Minute, commits: 1},
		"with another grace period": {first: served, second: format.Grace{Period: time.Hour}, kept: time.Hour, commits: 1},
	} {
		for _, place := range []where{inTree, inRun} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					path, c := filepath.Join(t.TempDir(), "idem.db"), &counter{}
					open := func(grace format.Grace, hooks Hooks) *DB {
						db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Counter: c, Grace: grace, Hooks: hooks})
						require.NoError(t, err)
						return db
					}
					db := open(tt.first, place.hooks())
					place.fill(t, db, 1, time.Now().Add(tt.kept))
					require.NoError(t, db.Close())
					time.Sleep(tt.down)

					commits := 0
					db = open(tt.second, Hooks{Commit: func(next func() error) error { commits++; return next() }})
					c.take.Keys = map[string][]byte{"k00000": []byte("1")}
					require.NoError(t, db.Close())
					require.Equal(t, tt.commits, commits)

					db = open(tt.second, Hooks{})
					require.NoError(t, db.Get(t.Context(), []byte("k00000"), func(_, counts []byte) error {
						require.Equal(t, "1", string(counts))
						return nil
					}))
					require.NoError(t, db.Close())
				})
			})
		}
	}
}
