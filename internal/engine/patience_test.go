package engine

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/txn"
)

const (
	patientItems = 160
	oneDay       = 24 * time.Hour
)

// openWithRun returns a service with one run, of which the first brief items expire in an hour and the others in a month.
func openWithRun(t *testing.T, brief int) *DB {
	t.Helper()
	hooks := inRun.hooks()
	hooks.Tap = withoutSyncs
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Hooks: hooks})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	addExpiring(t, db, 0, brief, time.Hour)
	addExpiring(t, db, brief, patientItems-brief, 30*oneDay)
	require.NoError(t, db.Flush(t.Context()))
	require.Len(t, db.w.Current().Runs, 1)
	synctest.Wait()
	return db
}

func addExpiring(t *testing.T, db *DB, first, n int, retention time.Duration) {
	t.Helper()
	for _, op := range creations(first, n, 200) {
		op.Expires = time.Now().Add(retention)
		_, _, err := db.Apply(t.Context(), op)
		require.NoError(t, err)
	}
}

func expireAll(ctx context.Context, t *testing.T, db *DB) int {
	t.Helper()
	removed, err := db.Expire(ctx, 1024)
	require.NoError(t, err)
	return removed
}

func TestWhenExpiryRewritesARun(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		brief, want int
		after       time.Duration
		explicit    bool
		limit       float64 // MaxBytes as a multiple of the bytes in use
		fullDisk    bool
	}{
		"one item":               {brief: 1},
		"one item, nearly a day": {brief: 1, after: oneDay - time.Minute},
		"one item, for a day":    {brief: 1, after: oneDay, want: 1},
		"less than an eighth":    {brief: patientItems/8 - 1},
		"an eighth":              {brief: patientItems / 8, want: patientItems / 8},
		"an explicit call":       {brief: 1, explicit: true, want: 1},
		"far below the limit":    {brief: 1, limit: 2},
		"near the limit":         {brief: 1, limit: 1.05, want: 1},
		"a full disk":            {brief: 1, fullDisk: true, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, ctx := openWithRun(t, tt.brief), t.Context()
				if !tt.explicit {
					ctx = rules.Housekeeping(ctx)
				}
				db.pipeline.limits.MaxBytes = int64(tt.limit * float64(db.w.Used(db.w.Totals())))
				if tt.fullDisk {
					db.merger.Flushed(boltfile.ErrNoSpace)
				}
				time.Sleep(time.Hour + time.Second + tt.after)
				require.Equal(t, tt.want, expireAll(ctx, t, db))
			})
		})
	}
}

// A key runs again and expires again while an older run still waits with its first item.
func TestRerunKeyIsRemovedAboveItsOlderItem(t *testing.T) {
	t.Parallel()
	for _, expiresInJournal := range []bool{false, true} {
		t.Run(fmt.Sprint("in the log: ", expiresInJournal), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, janitor := openWithRun(t, 1), rules.Housekeeping(t.Context())
				time.Sleep(2 * time.Hour)
				addExpiring(t, db, 0, 1, time.Hour)
				addExpiring(t, db, patientItems, 3, 30*oneDay)
				if expiresInJournal {
					time.Sleep(2 * time.Hour)
				}
				require.NoError(t, db.Flush(t.Context()))
				time.Sleep(2 * time.Hour)
				require.Equal(t, 1, expireAll(janitor, t, db))
				require.ErrorIs(t, get(t, db, string(budgetKey(0))), errAbsent, "the older item stays hidden")

				time.Sleep(oneDay)
				require.Zero(t, expireAll(janitor, t, db), "the key counts once")
				require.ErrorIs(t, get(t, db, string(budgetKey(0))), errAbsent)
				_, found := checkAll(t, db)
				require.Empty(t, found)
			})
		})
	}
}

func TestTombstonesAreRecheckedDaily(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openWithRun(t, 0)
		_, err := db.Update(t.Context(), func(tx *txn.Tx) error { return tx.Remove(budgetKey(0)) })
		require.NoError(t, err)
		rechecks := 0
		for range 60 {
			time.Sleep(time.Hour)
			_, due, err := db.expire(t.Context(), 10)
			require.NoError(t, err)
			rechecks += due
		}
		require.Equal(t, 2, rechecks)
		require.ErrorIs(t, get(t, db, string(budgetKey(0))), errAbsent)
	})
}
