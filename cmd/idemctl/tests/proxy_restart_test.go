//go:build unix

package tests

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestStoppingProxyEndsOnlyEndlessStreams(t *testing.T) {
	t.Parallel()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // so that the proxy does not inherit an ignored one
	t.Cleanup(func() { signal.Stop(hangups) })
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		for _, awaited := range []string{"POST /protected", "GET /protected?id=1", "POST /completion", "GET /download"} {
			t.Run(sig.String()+" "+awaited, func(t *testing.T) {
				finish := make(chan struct{})
				service := httptest.NewServer(streamingService(finish))
				t.Cleanup(service.Close)
				f := newShop(t).proxy(service.URL, "--scope", "shop", "--drain", "1h",
					"--route", "POST /protected", "--route", "GET /protected key-fields=query:id")
				var body io.Reader
				for _, line := range []string{"GET /idle", "GET /flood", awaited} {
					method, path, _ := strings.Cut(line, " ")
					res, err := http.DefaultClient.Do(request(t, method, f.url+path, "k", ""))
					require.NoError(t, err)
					t.Cleanup(func() { _ = res.Body.Close() })
					body = res.Body
				}
				require.NoError(t, f.Process.Signal(sig))
				requireRefuses(t, f)
				close(finish)
				text, err := io.ReadAll(body)
				require.NoError(t, err)
				require.Equal(t, "begin end", string(text))
				code, log := f.end(t)
				require.Zero(t, code, log)
				require.Equal(t, sig == syscall.SIGHUP, strings.Contains(log, "does not reload"), log)
			})
		}
	}
}

// streamingService begins every response immediately, and ends those other than /idle and /flood when finish is closed.
func streamingService(finish <-chan struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/download" {
			w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		}
		_, _ = io.WriteString(w, "begin")
		err := http.NewResponseController(w).Flush()
		for r.URL.Path == "/flood" && err == nil {
			_, err = w.Write(make([]byte, 1<<20))
		}
		end := finish
		if r.URL.Path == "/idle" {
			end = nil
		}
		select {
		case <-end:
			_, _ = io.WriteString(w, " end")
		case <-r.Context().Done():
		}
	}
}

func TestProxyUnderNohupIgnoresHangup(t *testing.T) {
	t.Parallel()
	dir, service := needs.SocketDir(t), httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(service.Close)
	f := command(t, dir, []string{"IDEM_DB=" + filepath.Join(dir, "idem.db")},
		"nohup", "idemctl", "proxy", "--listen", "127.0.0.1:0", "--to", service.URL, "--scope", "shop", "--credentials", "none")
	f.url, _, _ = strings.Cut(f.await(t, "idemctl: listening on "), ",")
	require.NoError(t, f.Process.Signal(syscall.SIGHUP))
	deliver(t, f.url, "", 3)
	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	_, log := f.end(t)
	require.NotContains(t, log, "reload")
}
