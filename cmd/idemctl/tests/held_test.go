//go:build unix

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// busyService holds the store of a shop, without a socket. Its journal is small, so that it flushes and merges often.
type busyService struct {
	*shop
	guard *idem.Guard
}

func newBusyService(t *testing.T, segmentBytes int64) *busyService {
	s := &busyService{shop: newShop(t)}
	store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{SegmentBytes: segmentBytes})
	require.NoError(t, err)
	s.guard, err = idem.Start(store)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.guard.Close()) })
	return s
}

func (s *busyService) do(scope string, n int64) error {
	key := idem.Key{Scope: scope, ID: strconv.FormatInt(n, 10)}
	_, err := idem.Do(context.Background(), s.guard, key, nil, func(context.Context, *idem.Attempt) (int64, error) { return n, nil })
	return err
}

// doTx writes a record, and the same number to the bucket "ledger".
func (s *busyService) doTx(scope string, n int64) error {
	key := idem.Key{Scope: scope, ID: strconv.FormatInt(n, 10)}
	_, err := idem.DoTx(context.Background(), s.guard, key, nil, func(_ context.Context, tx *idem.Tx) (int64, error) {
		return n, tx.Bucket("ledger").Put([]byte(key.ID), []byte{1})
	})
	return err
}

// keepCalling calls with 0, 1, 2 and so on until the test ends, and returns the number of acknowledged calls.
func (s *busyService) keepCalling(every time.Duration, scope string, call func(string, int64) error) *atomic.Int64 {
	var done atomic.Int64
	var calling sync.WaitGroup
	s.t.Cleanup(calling.Wait)
	calling.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for ; s.t.Context().Err() == nil && assert.NoError(s.t, call(scope, done.Load())); <-tick.C {
			done.Add(1)
		}
	})
	return &done
}

func (s *busyService) succeeds(args ...string) string {
	s.t.Helper()
	code, out, errOut := s.run(args...)
	require.Zero(s.t, code, "%v: %s", args, errOut)
	return out
}

func (s *busyService) names(args ...string) map[string]bool {
	names := make(map[string]bool)
	for _, name := range strings.Fields(s.succeeds(append(args, "ls", "--limit", "0", "-o", "name")...)) {
		names[name] = true
	}
	return names
}

func TestInspectABusyService(t *testing.T) {
	const fillers = 100
	s, acknowledged := newBusyService(t, torture.Size[int64](1<<20, 128<<10)), make(map[string]*atomic.Int64)
	var filling sync.WaitGroup
	for i := range fillers {
		scope, done := fmt.Sprint("old", i), new(atomic.Int64)
		acknowledged[scope] = done
		filling.Go(func() {
			for done.Load() < torture.Size[int64](100_000, 3_000)/fillers && assert.NoError(t, s.do(scope, done.Load())) {
				done.Add(1)
			}
		})
	}
	filling.Wait()
	for i := range 10 {
		scope := fmt.Sprint("new", i)
		acknowledged[scope] = s.keepCalling(10*time.Millisecond, scope, s.do)
	}
	acknowledged["tx"] = s.keepCalling(10*time.Millisecond, "tx", s.doTx)

	for acknowledged["new0"].Load() < torture.Size[int64](1000, 60) && !t.Failed() { // several segments
		before, total := make(map[string]int64), int64(0)
		for scope, done := range acknowledged {
			before[scope] = done.Load()
			total += before[scope]
		}
		for _, scope := range []string{"old0", "new0", "tx"} {
			if before[scope] > 0 {
				s.succeeds("get", fmt.Sprintf("%s/%d", scope, before[scope]-1))
			}
		}
		names := s.names()
		for scope, count := range before {
			for n := range count {
				require.True(t, names[fmt.Sprintf("%s/%d", scope, n)], "%s/%d is missing", scope, n)
			}
		}
		var stats struct {
			Records, Damaged int64
			States           map[string]struct{ Records int64 }
		}
		require.NoError(t, json.Unmarshal([]byte(s.succeeds("stats", "-o", "json")), &stats))
		require.GreaterOrEqual(t, stats.Records, total)
		require.Zero(t, stats.Damaged+stats.States["interrupted"].Records)
	}
}

// Each call writes to the first scope and then to the last, so a copy of one moment never has more of the last.
func TestCopiesOfAHeldFileShowOneMoment(t *testing.T) {
	s := newBusyService(t, 128<<10)
	for n := range int64(300) {
		require.NoError(t, s.do("middle", n))
	}
	require.NoError(t, s.doTx("tx", 0))
	s.keepCalling(50*time.Millisecond, "tx", func(scope string, n int64) error { return s.doTx(scope, n+1) })
	pairs := s.keepCalling(time.Millisecond, "", func(_ string, n int64) error {
		if err := s.do("a", n); err != nil {
			return err
		}
		return s.do("z", n)
	})
	for round := range torture.Size(5, 1) {
		for _, how := range [][]string{{"snapshot"}, {"export"}, {"export", "--records-only"}} {
			name := fmt.Sprint(round, strings.Join(how, ""))
			before, copied := pairs.Load(), filepath.Join(s.dir, name)
			s.succeeds(append(how, copied)...)
			if how[0] == "export" {
				s.succeeds("import", copied, "--db", copied+".db")
				copied += ".db"
			}
			counts := make(map[string]int64)
			for name := range s.names("--db", copied) {
				scope, _, _ := strings.Cut(name, "/")
				counts[scope]++
			}
			require.GreaterOrEqual(t, counts["z"], before, name)
			require.Contains(t, []int64{0, 1}, counts["a"]-counts["z"], name)
			if len(how) == 1 {
				require.Equal(t, counts["tx"], ledgerEntries(t, copied), name)
			}
			require.NoError(t, os.Remove(copied))
		}
	}
}

func ledgerEntries(t *testing.T, path string) (entries int64) {
	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { assert.NoError(t, store.Close()) }()
	require.NoError(t, store.View(t.Context(), func(tx *idem.Tx) error {
		for _, err := range tx.Bucket("ledger").Range(nil, nil) {
			require.NoError(t, err)
			entries++
		}
		return nil
	}))
	return entries
}
