//go:build unix

package tests

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// fill puts large records into the shop's store, so that copying them takes a while.
func (s *shop) fill(n int) {
	s.t.Helper()
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(s.t, err)
	now := store.Now()
	var writers sync.WaitGroup
	for i := range n {
		writers.Go(func() {
			_, err := store.Create(s.t.Context(), idem.Record{
				Key: idem.Key{Scope: "order", ID: strconv.Itoa(i)}, State: idem.Completed, Kind: "func", Attempt: 1,
				CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour), Value: make([]byte, 100<<10),
			})
			if err != nil {
				s.t.Error(err)
			}
		})
	}
	writers.Wait()
	require.NoError(s.t, store.Close())
}

// records returns the versions of all records of a store by key. Nothing is wrong with its file.
func (s *shop) records(name string) map[string]uint64 {
	s.t.Helper()
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, name), idem.BoltConfig{LockTimeout: time.Minute})
	require.NoError(s.t, err)
	versions := make(map[string]uint64)
	for rec, err := range store.Scan(s.t.Context(), idem.Query{}) {
		require.NoError(s.t, err)
		require.Len(s.t, rec.Value, 100<<10)
		versions[rec.Key.String()] = rec.Version
	}
	report, err := store.Check(s.t.Context())
	require.NoError(s.t, err)
	require.Zero(s.t, report.Problems, "%v", report.Findings)
	require.NoError(s.t, store.Close())
	return versions
}

// TestKilledTools kills commands that copy a store, later and later, until one comes to its end. The store is as it was, and what
// they write is there as a whole or not at all.
func TestKilledTools(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		args []string
		made string // the store that there is in the end
	}{
		"compact":  {[]string{"compact"}, "idem.db"},
		"snapshot": {[]string{"snapshot", "copy.db"}, "copy.db"},
		"import":   {[]string{"import", "all.jsonl", "--db", "other.db"}, "other.db"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.fill(300)
			code, _, errOut := s.run("purge", "--prefix", "order/2", "--yes") // so that there is something to compact
			require.Zero(t, code, errOut)
			before := s.records("idem.db")
			code, _, errOut = s.run("export", "all.jsonl", "--with-secret")
			require.Zero(t, code, errOut)
			killed := 0
			for after := 2 * time.Millisecond; ; after += torture.Size(after/4, 2*after) {
				c := s.start(tt.args...)
				timer := time.AfterFunc(after, func() { _ = c.Process.Kill() })
				code, _ := c.end(t)
				timer.Stop()
				require.Equal(t, before, s.records("idem.db"))
				if code == 0 && killed > 0 {
					break
				}
				if code == 0 { // it was faster than the timer: once more
					if tt.made != "idem.db" {
						require.NoError(t, os.Remove(filepath.Join(s.dir, tt.made)))
					}
					after = time.Millisecond
					continue
				}
				require.Equal(t, -1, code, "%s", c.err)
				killed++
				if _, err := os.Stat(filepath.Join(s.dir, tt.made)); name == "snapshot" && err == nil {
					break // it was killed when all was done, and what there is must be whole
				}
			}
			require.Equal(t, slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(s.records(tt.made))))
		})
	}
}
