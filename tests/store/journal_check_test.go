package store_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestCheckWhileMerging checks a store that is written and merged meanwhile:
// nothing may seem wrong that is not.
func TestCheckWhileMerging(t *testing.T) {
	t.Parallel()
	path := faultPath(t)
	s := openFault(t, path, hook.WithJournal(idem.BoltConfig{}))
	var writing sync.WaitGroup
	var records, checks atomic.Int64
	for caller := range 4 {
		writing.Go(func() {
			for i := 0; i < 300 || checks.Load() < 3; i++ { // a fast disk has 300 before the first check ends
				if _, err := s.Create(t.Context(), completed(fmt.Sprintf("%d-%d", caller, i), faultValue(i, 1000))); err != nil {
					t.Errorf("Create: %v", err)
					return
				}
				records.Add(1)
			}
		})
	}
	written := make(chan struct{})
	go func() {
		writing.Wait()
		close(written)
	}()
	for done := false; !done; checks.Add(1) {
		select {
		case <-written:
			done = true
		default:
		}
		report, err := s.Check(t.Context())
		require.NoError(t, err)
		require.Zero(t, report.Problems, "%v", report.Findings)
		if done {
			require.EqualValues(t, records.Load(), report.Records)
		}
	}
	about, err := idem.Internal.Engine(s).Info(t.Context())
	require.NoError(t, err)
	require.Greater(t, about.Flushed, uint64(3))
	require.NoError(t, s.Close())
	requireSound(t, path)
}
