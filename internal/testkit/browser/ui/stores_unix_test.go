//go:build unix

package ui

import (
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// This file runs one story on every way to a store.

func (w workshop) throughASocket(t *testing.T) {
	w.serve(t, admin.Socket(admin.Config{}))
	w.resolveAndRemove(t)
}

func (w workshop) throughAnAddress(t *testing.T) {
	api := admin.New(w.serve(t, admin.Socket(admin.Config{})).guard, admin.Config{})
	server := httptest.NewServer(api)
	t.Cleanup(func() { require.NoError(t, api.Close()); server.Close() })
	w.addr = server.URL
	w.resolveAndRemove(t)
}

func (w workshop) onPostgreSQL(t *testing.T) {
	dbserver.NeedPostgres(t)
	w.idemctl = filepath.Join(w.dir, "idemctl-cluster")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../../../../cmd/idemctl/idemctl-cluster", "-o", w.idemctl)
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, ""))
	dbserver.Postgres(dir).Run(t)
	w.server = "postgres://idem@/postgres?host=" + dir
	w.resolveAndRemove(t)
}

// resolveAndRemove reads the failures of a batch, resolves its interrupted items, and removes one.
func (w workshop) resolveAndRemove(t *testing.T) {
	require.Error(t, w.each(t, "thumbnails", "a.jpg", "missing.jpg", "huge-1.tif", "huge-2.tif").Run())
	replay := func(item string) string {
		cmd := w.command(t, "each", "--scope", "thumbnails", "--replay-output", "--", "sh", "-c", convert, "sh", "{}")
		cmd.Stdin = strings.NewReader(item + "\n")
		out, err := cmd.Output()
		require.NoError(t, err)
		require.Equal(t, 1, w.ran(item))
		return string(out)
	}

	reader := w.signIn(t, "--hide-values")
	for _, page := range []string{"records", "batch?scope=thumbnails"} {
		reader.open(t, page)
		require.Contains(t, reader.text(t, "main"), "exit code 2")
		require.NotContains(t, reader.text(t, "main"), "no such file")
	}
	w.paste(t, reader, "record?key=thumbnails/huge-2.tif", "--completed")
	require.Equal(t, "allocating\n", replay("huge-2.tif"))

	b := w.signIn(t, "--allow-writes")
	b.reach(t, "one-interrupted", "1 key is interrupted")
	require.Empty(t, b.text(t, ".locked"))
	for _, page := range []string{"batch?scope=thumbnails", "records"} {
		b.open(t, page)
		require.Contains(t, b.text(t, "main"), "no such file")
	}
	b.reach(t, "last-lines", "Records")
	b.open(t, "records?search=HUGE")
	b.waitForText(t, "Searches are case-sensitive")

	b.open(t, "settle?key=thumbnails/huge-1.tif")
	b.do(t, chromedp.Click(chromedp.CSS("input[value=completed]")))
	b.waitForText(t, "Leave it empty to keep the recorded output")
	b.do(t, chromedp.SendKeys(chromedp.CSS("input[name=reason]"), "the thumbnail is there\r"))
	b.waitForText(t, "already recorded")
	b.press(t, "button.main")
	b.waitForText(t, "Resolved manually")
	require.Equal(t, "allocating\n", replay("huge-1.tif"))

	b.open(t, "remove?key=thumbnails/a.jpg")
	b.press(t, "button.main")
	b.waitForText(t, "There is no record")
	require.NoError(t, w.each(t, "thumbnails", "a.jpg").Run())
	require.Equal(t, 2, w.ran("a.jpg"))
}
