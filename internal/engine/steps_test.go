package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// gone marks the version of a removal.
const gone = 1 << 63

// TestCrashBetweenSteps copies file and log after every transaction of the file while segments are flushed, runs are merged and the
// store is compacted, as a crash would leave them, and opens each copy: everything that was acknowledged must be there.
func TestCrashBetweenSteps(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	path, copies := filepath.Join(t.TempDir(), "idem.db"), t.TempDir()
	var mu sync.Mutex // guards the next two
	acked, underway := make(map[string]uint64), ""
	var appending sync.Mutex // a copy that overlaps appends could have a gap, which no crash leaves
	crashes, problem := 0, error(nil)
	known := func() map[string]uint64 {
		mu.Lock()
		defer mu.Unlock()
		now := maps.Clone(acked)
		delete(now, underway)
		return now
	}
	crash := func() {
		crashes++ // one transaction at a time
		if problem != nil || testing.Short() && crashes%4 != 0 {
			return
		}
		to, want := filepath.Join(copies, "idem.db"), known()
		appending.Lock()
		problem = copyStore(path, to)
		appending.Unlock()
		if problem != nil {
			return
		}
		after := known() // writes to the log have gone on
		maps.DeleteFunc(want, func(key string, version uint64) bool { now, ok := after[key]; return !ok || now != version })
		problem = checkStore(to, want)
	}
	db, err := Open(t.Context(), path, Config{SegmentBytes: 64 << 10, Hooks: Hooks{
		LogAfter: -1,
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil }
			c.WriteAt = func(f *os.File, b []byte, off int64) (int, error) {
				appending.Lock()
				defer appending.Unlock()
				return f.WriteAt(b, off)
			}
		},
		Commit: func(commit func() error) error { defer crash(); return commit() },
	}})
	require.NoError(t, err)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 6000 {
		key := fmt.Sprintf("k%03d", random.IntN(400))
		mu.Lock()
		held := acked[key]
		underway = key
		mu.Unlock()
		if held&gone != 0 {
			held = 0
		}
		op := Op{Key: []byte(key), If: At(held), Value: testValue(100+random.IntN(200), 7), Expires: time.Now().Add(time.Hour)}
		switch {
		case held == 0:
			op.If = Absent()
		case random.IntN(4) == 0:
			op.Value = nil
		case i%50 == 0:
			op.Value = testValue(format.DirectBytes, 7) // past the log
		}
		version, _, err := db.Apply(t.Context(), op)
		require.NoError(t, err)
		if op.Value == nil {
			version |= gone
		}
		mu.Lock()
		acked[key], underway = version, ""
		mu.Unlock()
		if i%2000 == 1999 {
			require.NoError(t, db.Shrink(t.Context(), func(int64, int64) {}))
		}
	}
	require.NoError(t, db.Close())
	require.NoError(t, problem)
	require.Greater(t, crashes, 100)
}

func copyStore(from, to string) error {
	for _, suffix := range []string{"", wal.Suffix} {
		content, err := os.ReadFile(from + suffix)
		if err == nil {
			err = os.WriteFile(to+suffix, content, 0o600)
		} else if errors.Is(err, os.ErrNotExist) {
			err = os.RemoveAll(to + suffix)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkStore opens a store as a reader, as a service and as a reader again. Each key must have its version, or nothing if that is gone.
func checkStore(path string, want map[string]uint64) error {
	ctx := context.Background()
	for _, readOnly := range []bool{true, false, true} {
		db, err := Open(ctx, path, Config{SegmentBytes: 64 << 10, ReadOnly: readOnly, Hooks: Hooks{Tap: func(db *bolt.DB, _ *wal.Config) { db.NoSync = true }}})
		if err != nil {
			return err
		}
		for key, version := range want {
			err = errors.Join(err, db.Get(ctx, []byte(key), func(value, _ []byte) error {
				if got := item.Version(value); got != version && (got != 0 || version&gone == 0) {
					return fmt.Errorf("%s has version %d, not %d (read only: %v)", key, got, version, readOnly)
				}
				return nil
			}))
		}
		if err = errors.Join(err, db.Close()); err != nil {
			return err
		}
	}
	return nil
}
