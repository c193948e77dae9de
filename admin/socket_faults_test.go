//go:build unix

package admin_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestSocketPath: the socket takes the place of one that a killed service has left, and of nothing else.
func TestSocketPath(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		dir     string // below the test's own
		before  func(t *testing.T, path string)
		refused bool
	}{
		"nothing": {},
		"a stale socket": {before: func(t *testing.T, path string) {
			t.Helper()
			l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
			require.NoError(t, err)
			l.SetUnlinkOnClose(false)
			require.NoError(t, l.Close())
		}},
		"a file": {refused: true, before: func(t *testing.T, path string) {
			t.Helper()
			require.NoError(t, os.WriteFile(path, []byte("letters"), 0o600))
		}},
		"a folder": {refused: true, before: func(t *testing.T, path string) {
			t.Helper()
			require.NoError(t, os.Mkdir(path, 0o700))
		}},
		"a link": {refused: true, before: func(t *testing.T, path string) {
			t.Helper()
			require.NoError(t, os.Symlink("/etc/hostname", path))
		}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := needs.SocketDir(t)
			path := filepath.Join(dir, "idem.db")
			if tt.before != nil {
				tt.before(t, path+admin.SocketSuffix)
			}
			before, _ := os.Lstat(path + admin.SocketSuffix)
			g, err := idem.Open(path, admin.Socket(admin.Config{}))
			if tt.refused {
				require.ErrorContains(t, err, "move it away")
				after, err := os.Lstat(path + admin.SocketSuffix)
				require.NoError(t, err)
				require.True(t, os.SameFile(before, after))
				return
			}
			require.NoError(t, err)
			stat, err := os.Lstat(path + admin.SocketSuffix)
			require.NoError(t, err)
			require.Equal(t, os.ModeSocket|0o600, stat.Mode())
			_, err = admin.Dial(t.Context(), path)
			require.NoError(t, err)
			require.NoError(t, g.Close())
			left, err := os.ReadDir(dir)
			require.NoError(t, err)
			require.Len(t, left, 1, "only the store is left: %v", left)
			_, err = admin.Dial(t.Context(), path)
			require.ErrorIs(t, err, admin.ErrUnreachable)
		})
	}
}

// socketClient speaks HTTP with the socket of a store, as anybody could.
func socketClient(path string) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path+admin.SocketSuffix)
	}}}
}

// shortStore returns the path of a store whose socket has a name that every system takes.
func shortStore(t testing.TB) string {
	t.Helper()
	return filepath.Join(needs.SocketDir(t), "idem.db")
}

// TestSocketIsNotForBrowsers: a page that has a name of its own resolve to this machine, or a program talked into fetching an
// address, gets nothing.
func TestSocketIsNotForBrowsers(t *testing.T) {
	t.Parallel()
	path := shortStore(t)
	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer g.Close()
	client := socketClient(path)
	for host, header := range map[string]string{"evil.example": "", "idem": "Origin", "idem ": "Referer"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+strings.TrimSpace(host)+"/v1/info", nil)
		require.NoError(t, err)
		if header != "" {
			r.Header.Set(header, "https://evil.example")
		}
		resp, err := client.Do(r)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusForbidden, resp.StatusCode, "%s %s", host, header)
	}
}
