//go:build linux

package manual_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/manual/pages"
)

// TestGoGuides runs the guides of the tool and the service from their installation on, and counts
// their effects. They take turns in one clone, so that it is compiled once.
func TestGoGuides(t *testing.T) {
	needs.Markdown(t)
	needs.Time(t)
	needs.Programs(t, "go", "bash")
	t.Parallel()
	home := needs.SocketDir(t)
	clone := filepath.Join(home, "idem")
	require.NoError(t, pages.Clone("../..", clone))
	bin := t.TempDir()
	env := []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "GOBIN=" + bin, "GOSUMDB=off", "XDG_STATE_HOME=" + t.TempDir()}
	read := func(t *testing.T, path ...string) string {
		text, err := os.ReadFile(filepath.Join(path...))
		require.NoError(t, err)
		return string(text)
	}

	t.Run("tool", func(t *testing.T) {
		require.NoError(t, execute(t, read(t, clone, "docs/tool.md"), clone, env))
		require.NoFileExists(t, filepath.Join(home, "invite/invite.db"))
		require.Equal(t,
			strings.Fields("ann bob cy dee eve fay gus hal ida joe kim@old.example kim@new.example lee max"),
			strings.Fields(read(t, home, "invite/mail/sent.txt")))
		requireSecondInterruptStops(t, filepath.Join(home, "invite"), env)
	})
	t.Run("service", func(t *testing.T) {
		needs.Programs(t, "curl")
		page := strings.ReplaceAll(read(t, clone, "docs/service.md"), "8080", needs.Port(t))
		require.NoError(t, execute(t, page, clone, env))
		require.Equal(t, 1, strings.Count(read(t, home, "shop/shop.log"), "the provider refunds"))
		require.Equal(t, []string{"book", "pen"}, orderedItems(t, filepath.Join(home, "shop/shop.db")))
		events, err := os.ReadDir(filepath.Join(home, "shop/events"))
		require.NoError(t, err)
		require.Len(t, events, 2)
	})
}

// requireSecondInterruptStops interrupts the guide's tool while an item hangs. A signal that comes
// before the tool has reacted to the first one is lost, so it is repeated, as a user would. It is
// SIGTERM, because a test that runs in the background passes SIGINT on as ignored.
func requireSecondInterruptStops(t *testing.T, dir string, env []string) {
	t.Helper()
	tool := exec.CommandContext(t.Context(), "./invite", "zoe")
	tool.Dir, tool.Env = dir, append(env, "HANG=zoe")
	require.NoError(t, tool.Start())
	require.Eventually(t, func() bool {
		sent, err := os.ReadFile(filepath.Join(dir, "mail/sent.txt"))
		return err == nil && strings.Contains(string(sent), "zoe")
	}, time.Minute, 10*time.Millisecond)

	ended := make(chan error, 1)
	go func() { ended <- tool.Wait() }()
	require.Eventually(t, func() bool {
		return errors.Is(tool.Process.Signal(syscall.SIGTERM), os.ErrProcessDone)
	}, time.Minute, 100*time.Millisecond)
	require.EqualError(t, <-ended, "signal: terminated")
}

// orderedItems returns the item of every order in the shop's file.
func orderedItems(t *testing.T, path string) (items []string) {
	t.Helper()
	guard, err := idem.Open(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	store, err := guard.BoltStore()
	require.NoError(t, err)
	require.NoError(t, store.View(t.Context(), func(tx *idem.Tx) error {
		for pair, err := range tx.Bucket("orders").Range(nil, nil) {
			require.NoError(t, err)
			items = append(items, string(pair.Value))
		}
		return nil
	}))
	return items
}
