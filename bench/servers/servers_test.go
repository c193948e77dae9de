package main

import (
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestWays lets many callers ask for the same key at once: whatever is measured does the work once, and has its result afterwards.
func TestWays(t *testing.T) {
	for _, e := range engines() {
		t.Run(e.name, func(t *testing.T) {
			dir := needs.SocketDir(t)
			server, err := e.create(dir)
			if errors.Is(err, dbserver.ErrNotInstalled) {
				needs.Missing(t, "%v", err)
			}
			require.NoError(t, err)
			server.Run(t)
			for _, w := range e.ways {
				r, err := open(t.Context(), e.name, w, dir)
				defer r.close()
				require.NoError(t, err)
				worked, key := r.worked.Load(), newKey()
				var wg sync.WaitGroup
				for range 20 {
					wg.Go(func() { _, _ = r.do(t.Context(), key) }) // some fail, because another is at it
				}
				wg.Wait()
				require.EqualValues(t, 1, r.worked.Load()-worked, w.name)
				result, err := r.do(t.Context(), key)
				require.NoError(t, err, w.name)
				require.Equal(t, r.result, result, w.name)
			}
		})
	}
}

func TestRun(t *testing.T) {
	p := plan{callers: []int{1, 4}, rounds: 1, length: 10 * time.Millisecond}
	redis, err := chosen("redis")
	require.NoError(t, err)
	err = run(t.Context(), p, redis, needs.SocketDir(t), io.Discard)
	if errors.Is(err, dbserver.ErrNotInstalled) {
		needs.Missing(t, "%v", err)
	}
	require.NoError(t, err)
}
