// Package hook gives the suites access to the unexported parts of a file store. It reads fields by name, so that the library
// exports nothing for tests; a field that changes its name or type makes it panic.
package hook

import (
	"context"
	"os"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/readcache"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// MinSegmentBytes is the smallest BoltConfig.SegmentBytes.
const MinSegmentBytes = 64 << 10

func field[F, S any](of *S, path ...string) *F {
	v := reflect.ValueOf(of).Elem()
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface().(*F)
}

// Of returns the engine hooks of a configuration.
func Of(c *idem.BoltConfig) *engine.Hooks { return &idem.Internal.Opening(c).Hooks }

// Config returns the configuration of a store.
func Config(s *idem.BoltStore) idem.BoltConfig { return *field[idem.BoltConfig](s, "config") }

// Cache returns the cache of a store.
func Cache(s *idem.BoltStore) *readcache.Cache[idem.Key, *idem.Record] {
	return *field[*readcache.Cache[idem.Key, *idem.Record]](s, "cache")
}

// CountsDue makes the next commit include the pending event counts.
func CountsDue(s *idem.BoltStore) {
	mu := field[sync.Mutex](s, "events", "mu")
	mu.Lock()
	defer mu.Unlock()
	*field[time.Time](s, "events", "lastTaken") = time.Time{}
}

// PauseCommits blocks commits of the file, including those of background work, until resume is called.
func PauseCommits(s *idem.BoltStore) (resume func()) {
	mu := field[sync.Mutex](idem.Internal.Engine(s), "w", "File", "writing")
	mu.Lock()
	return mu.Unlock
}

// With returns the configuration with the given hooks.
func With(c idem.BoltConfig, hooks engine.Hooks) idem.BoltConfig {
	*Of(&c) = hooks
	return c
}

// WithJournal makes a store start its journal with the first commit and merge as often as it can.
func WithJournal(c idem.BoltConfig) idem.BoltConfig {
	Of(&c).LogAfter, c.SegmentBytes = -1, MinSegmentBytes
	return c
}

// WithClock shifts the wall clock of a store.
func WithClock(c idem.BoltConfig, step time.Duration) idem.BoltConfig {
	Of(&c).Wall = func() time.Time { return time.Now().Add(step) }
	return c
}

// WaitForMerge waits until the file contains everything that is in the journal now.
func WaitForMerge(s *idem.BoltStore) error {
	return idem.Internal.Engine(s).Flush(context.Background())
}

// WaitForFirstRead waits until a store has read the keys of its tree, which it does in the
// background after opening. Until then, commits cannot reuse the pages that they free.
func WaitForFirstRead(t *testing.T, s *idem.BoltStore) {
	t.Helper()
	keys := (*field[*writer.Writer](idem.Internal.Engine(s), "w")).TreeKeys()
	require.Eventually(t, keys.Learned.Load, time.Minute, time.Millisecond)
}

// MemoryDir returns a temporary directory, in memory where possible, for tests that write many files and do not depend on the disk.
func MemoryDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "idem-test-")
	if err != nil {
		return needs.SocketDir(t) // some callers become another user
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return dir
}

// MergeOneStep stops background merging, and leaves the runs from the given index on half merged.
func MergeOneStep(s *idem.BoltStore, from int) (more bool, err error) {
	m := *field[*merge.Merger](idem.Internal.Engine(s), "merger")
	m.Stop()
	return m.Step(merge.NewJob(Runs(s)[from:]))
}

// Runs returns the runs of a store, the newest first.
func Runs(s *idem.BoltStore) run.Set {
	return (*field[*writer.Writer](idem.Internal.Engine(s), "w")).Current().Runs
}

// Repair repairs a store without the merge that follows in Compact.
func Repair(ctx context.Context, s *idem.BoltStore) error {
	return (*field[*writer.Writer](idem.Internal.Engine(s), "w")).Repair(ctx)
}
