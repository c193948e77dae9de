package engine

import (
	"context"
	"path/filepath"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/view"
)

func TestMergedRunDoesNotRetainItsLevels(t *testing.T) {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 64 << 10, Hooks: Hooks{LogAfter: -1}})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	db.merger.Stop()
	for _, key := range []string{"a", "b"} {
		_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
		require.NoError(t, db.Flush(t.Context()))
	}
	db.w.Change(func(*view.View) {}) // a copy that only the merge sees
	before := weak.Make(db.w.Current())
	_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs))
	require.NoError(t, err)
	require.Len(t, db.w.Current().Runs, 1)
	runtime.GC()
	require.True(t, before.Value() == nil, "the levels are still reachable")
}

// Whoever keeps a merged table keeps all later ones; see run.Table.
func TestOpeningDoesNotRetainItsTables(t *testing.T) {
	service := Config{SegmentBytes: 64 << 10, Hooks: Hooks{LogAfter: -1}}
	visitor := Config{SegmentBytes: 64 << 10, Visitor: true}
	for name, reopen := range map[string]func(ctx context.Context, path string) (*DB, error){
		"service": func(ctx context.Context, path string) (*DB, error) { return Open(ctx, path, service) },
		"visitor": func(ctx context.Context, path string) (*DB, error) { return Open(ctx, path, visitor) },
		"sharer":  func(ctx context.Context, path string) (*DB, error) { return new(Sharer).Open(ctx, path, visitor) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "idem.db")
			db, err := Open(t.Context(), path, service)
			require.NoError(t, err)
			_, _, err = db.Apply(t.Context(), Op{Key: []byte("a"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
			require.NoError(t, db.Flush(t.Context()))
			require.NoError(t, db.Close())

			db, err = reopen(t.Context(), path)
			require.NoError(t, err)
			defer func() { require.NoError(t, db.Close()) }()
			db.merger.Stop()
			_, findings := checkAll(t, db)
			require.Empty(t, findings)
			first := weak.Make(db.w.Current().Runs[0].Tables[0])
			_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs))
			require.NoError(t, err)
			runtime.GC()
			require.True(t, first.Value() == nil, "the merged table is still reachable")
		})
	}
}
