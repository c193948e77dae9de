package main

import (
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/erasetest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func testErasure(t *testing.T, db string) {
	u, err := url.Parse(db)
	require.NoError(t, err)
	store, disconnect, err := connect(t.Context(), u, app.ServerConfig{Create: true}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()); disconnect() })
	g, err := idem.New(store)
	require.NoError(t, err)
	erasetest.Check(t, erasetest.Access{Guard: g, Run: func(args ...string) (int, string) {
		cmd := command(db, args...)
		out, _ := cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode(), string(out)
	}})
}

// TestExpiredRowsAreDeleted checks what docs/cluster.md says about expired rows.
func TestExpiredRowsAreDeleted(t *testing.T) {
	needs.Markdown(t)
	server := newPostgres(t)
	server.Run(t)
	db := server.url("idem")
	expired := func() string { return run(t, 0, db, "-q", "ls", "--state", "expired", "-o", "name") }
	expire := func(key string) {
		run(t, 0, db, "run", "--key", key, "--retention", "1s", "--", "true")
		eventually(t, key+" to expire", func() bool { return strings.Contains(expired(), key) })
		server.must(t, "UPDATE idem.records SET sweep_at = expires_at") // skips the delay of up to 5 minutes
	}
	run(t, 0, db, "run", "--key", "live", "--", "true")

	expire("first")
	printedPurge(t, db)
	require.Empty(t, expired())

	expire("second")
	run(t, 0, db, "run", "--key", "live", "--", "true")
	require.NotEmpty(t, expired(), "a replay deletes nothing")
	run(t, 0, db, "run", "--key", "new", "--", "true")
	require.Empty(t, expired())

	expire("third")
	batch := command(db, "each", "--scope", "batch", "--", "true")
	batch.Stdin = strings.NewReader("item\n")
	out, err := batch.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Empty(t, expired())

	run(t, 0, db, "get", "run/live")
}

// printedPurge runs the printed command without a terminal.
func printedPurge(t *testing.T, db string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/cluster.md")
	require.NoError(t, err)
	line := regexp.MustCompile(`(?m)^idemctl-cluster .*purge --expired.*`).FindString(string(page))
	require.NotEmpty(t, line)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(line, "idemctl-cluster", `"$0"`), os.Args[0])
	cmd.Env = append(os.Environ(), "IDEM_TEST_MAIN=1", "IDEM_DB="+db)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
