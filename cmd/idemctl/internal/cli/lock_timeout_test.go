package cli_test

import (
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestLockTimeout measures in a bubble how long commands wait for a locked file.
func TestLockTimeout(t *testing.T) {
	needs.Time(t)
	path := filepath.Join(t.TempDir(), "idem.db")
	holder, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, holder.Close()) })
	_, stop := app.WithSignals(t.Context()) // the runtime starts its signal goroutine once, and must do so outside a bubble
	stop()
	token := strings.Repeat("A", 32) + " --scope form"
	readers := []string{
		"ls", "get charge/1", "stats", "report", "metrics", "info", "fsm show orders/1", "outbox ls", "outbox stats", "token inspect " + token,
	}
	for _, command := range append([]string{
		"check", "purge --expired --yes", "tail", "top", "outbox retry 1", "outbox drop 1 -y", "token issue --scope form",
		"token consume " + token, "proxy --to http://127.0.0.1:1 --scope shop --credentials none", "run --key k -- true",
	}, readers...) {
		byDefault := time.Second
		if strings.HasPrefix(command, "run ") {
			byDefault = 5 * time.Second
		}
		for flag, want := range map[string]time.Duration{"": byDefault, "--lock-timeout=0": 0, "--lock-timeout=7s": 7 * time.Second} {
			t.Run(command+" "+flag, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var out strings.Builder
					args, began := append([]string{"--db", path}, strings.Fields(flag+" "+command)...), time.Now()
					code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &out, func(string) string { return "" })
					needsNoLock := slices.Contains(readers, command) && runtime.GOOS != "windows"
					if needsNoLock {
						require.Contains(t, []int{app.ExitOK, app.ExitNotFound}, code, out.String())
					} else {
						require.Equal(t, app.ExitLocked, code, out.String())
					}
					if needsNoLock || command == "tail" || command == "top" { // these two need the service, not the file
						want = 0
					}
					require.InDelta(t, want, time.Since(began), float64(300*time.Millisecond))
				})
			})
		}
	}
}
