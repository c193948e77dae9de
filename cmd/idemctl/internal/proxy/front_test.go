package proxy

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// lines is a log that a test can wait for.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func (l lines) await(t *testing.T, part string) {
	t.Helper()
	limit := time.After(30 * time.Second)
	for {
		select {
		case line := <-l:
			if strings.Contains(line, part) {
				return
			}
		case <-limit:
			require.Fail(t, "no such line", part)
		}
	}
}

// startFront serves a proxy on the store at path.
func startFront(t *testing.T, s *service, path string) (base string, log lines) {
	t.Helper()
	log = make(lines, 100)
	front, err := Open(configure(t, "to "+s.URL, "scope shop"), slog.New(slog.NewTextHandler(log, nil)), OnFile(path, idem.BoltConfig{}))
	require.NoError(t, err)
	server := httptest.NewServer(front)
	t.Cleanup(func() {
		server.Close()
		require.NoError(t, front.Shutdown(context.Background()))
	})
	return server.URL, log
}

// TestPoisonedStoreIsReopened: while its file is away the proxy refuses, and when it is
// back the proxy goes on by itself and knows what was there.
func TestPoisonedStoreIsReopened(t *testing.T) {
	t.Parallel()
	s, path := newService(t), filepath.Join(t.TempDir(), "idem.db")
	base, log := startFront(t, s, path)
	require.Equal(t, "executed", ask(t, base, "POST", "/", "before").Header.Get(idemhttp.HeaderStatus))

	require.NoError(t, os.Rename(path, path+".away"))
	require.Equal(t, http.StatusServiceUnavailable, ask(t, base, "POST", "/", "during").StatusCode)
	log.await(t, "the store is gone")
	require.Equal(t, http.StatusServiceUnavailable, ask(t, base, "POST", "/", "during").StatusCode)
	require.NoFileExists(t, path, "an empty store would let repeats run")
	require.Len(t, s.seen(), 1)

	require.NoError(t, os.Rename(path+".away", path))
	log.await(t, "was reopened")
	require.Equal(t, "replayed", ask(t, base, "POST", "/", "before").Header.Get(idemhttp.HeaderStatus))
	require.Equal(t, "executed", ask(t, base, "POST", "/", "during").Header.Get(idemhttp.HeaderStatus))
}

// TestAnotherStoreIsNotUsed: one that was put in the place of the poisoned one would not
// know any key.
func TestAnotherStoreIsNotUsed(t *testing.T) {
	t.Parallel()
	s, path := newService(t), filepath.Join(t.TempDir(), "idem.db")
	base, log := startFront(t, s, path)
	require.Equal(t, "executed", ask(t, base, "POST", "/", "k").Header.Get(idemhttp.HeaderStatus))
	other, err := idem.Open(path + ".other")
	require.NoError(t, err)
	require.NoError(t, other.Close())
	require.NoError(t, os.Rename(path, path+".away"))
	require.NoError(t, os.Rename(path+".other", path))

	require.Equal(t, http.StatusServiceUnavailable, ask(t, base, "POST", "/", "new").StatusCode)
	log.await(t, "another store is in its place")
	require.Equal(t, http.StatusServiceUnavailable, ask(t, base, "POST", "/", "k").StatusCode)
	require.NoError(t, os.Rename(path+".away", path))
	log.await(t, "was reopened")
	require.Equal(t, "replayed", ask(t, base, "POST", "/", "k").Header.Get(idemhttp.HeaderStatus))
}
