//go:build unix

package app_test

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

func TestCommandsWaitOnceForAPausedService(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, command := range []string{
		"compact", "compact --dry-run", "check", "info", "ls", "get a/b", "stats", "report", "export", "snapshot copy.db",
		"purge --scope a --yes", "purge --expired --yes", "purge --damaged a/b --yes",
		"extend --scope a --retention 1h --yes", "resolve a/b --retry --reason test --yes",
	} {
		t.Run(command, func(t *testing.T) {
			var requests atomic.Int64
			var stderr strings.Builder
			args := append(strings.Fields(command), "--lock-timeout", "1ms", "--db", app.PausedService(t, &requests))
			code := cli.Run(t.Context(), args, strings.NewReader(""), io.Discard, &stderr, func(string) string { return "" })
			require.Equal(t, app.ExitLocked, code, stderr.String())
			require.LessOrEqual(t, requests.Load(), int64(1))
		})
	}
}
