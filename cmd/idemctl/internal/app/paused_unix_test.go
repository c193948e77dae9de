//go:build unix

package app

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// slowService serves a store's socket, and calls before with the number of each request.
func slowService(t *testing.T, before func(n int64, r *http.Request)) (path string) {
	path = filepath.Join(needs.SocketDir(t), "idem.db")
	g, err := idem.Open(path)
	require.NoError(t, err)
	api := admin.New(g, admin.Config{})
	listener, err := net.Listen("unix", path+admin.SocketSuffix)
	require.NoError(t, err)
	var requests atomic.Int64
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before(requests.Add(1), r)
		api.ServeHTTP(w, r)
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(func() {
		require.NoError(t, server.Close())
		serving.Wait()
		require.NoError(t, g.Close())
	})
	return path
}

// The test is not parallel, because it changes firstAnswerTime. A fake clock cannot wait for sockets.
func TestPausedService(t *testing.T) {
	const limit = 50 * time.Millisecond
	defer func(before time.Duration) { firstAnswerTime = before }(firstAnswerTime)
	firstAnswerTime = limit
	info := func(ctx context.Context, flags GlobalFlags, access Access) error {
		a := &App{Err: io.Discard, Getenv: func(string) string { return "" }, Flags: flags}
		defer a.Close()
		return a.Use(ctx, access, func(s Store) error { _, err := s.Info(ctx); return err })
	}

	for name, access := range map[string]Access{"a read": Read, "a write": Write, "a check": Read | Locked, "a dry run": Read | Shared, "a token": Write | Transient} {
		t.Run(name+" gives up", func(t *testing.T) {
			var connections atomic.Int64
			path := slowService(t, func(_ int64, r *http.Request) { connections.Add(1); <-r.Context().Done() })
			for _, flags := range []GlobalFlags{{DB: path}, {Addr: "unix://" + path + admin.SocketSuffix}} {
				var exit *ExitError
				require.ErrorAs(t, info(t.Context(), flags, access), &exit)
				require.Equal(t, ExitLocked, exit.Code)
				require.ErrorContains(t, exit, "paused")
			}
			require.LessOrEqual(t, connections.Load(), int64(2), "each waits only once")
		})
	}

	late := func(n int64, _ *http.Request) {
		if n == 1 {
			time.Sleep(3 * limit)
		}
	}
	t.Run("a job waits", func(t *testing.T) {
		require.NoError(t, info(t.Context(), GlobalFlags{DB: slowService(t, late)}, Write|Job))
	})
	t.Run("a longer lock timeout waits", func(t *testing.T) {
		require.NoError(t, info(t.Context(), GlobalFlags{DB: slowService(t, late), LockTimeout: time.Hour}, Read))
	})
	t.Run("later calls take any time", func(t *testing.T) {
		const generous = time.Second // for the first answer on a busy machine
		firstAnswerTime = generous
		path := slowService(t, func(n int64, _ *http.Request) {
			if n == 2 {
				time.Sleep(generous + limit)
			}
		})
		require.NoError(t, info(t.Context(), GlobalFlags{DB: path}, Read))
	})
}
