//go:build unix

package ui

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestOperator gives each story a separate store, and builds idemctl once.
func TestOperator(t *testing.T) {
	needs.Time(t)
	built := newWorkshop(t)
	for name, story := range map[string]func(workshop, *testing.T){
		"events":   workshop.eventsOutlastARestart,
		"commands": workshop.printedCommandsWork,
		"refresh":  workshop.runningBatchRefreshes,
		"locked":   workshop.serviceWithoutASocket,
		"hang":     workshop.pagesReportAHangingService,
		"sign-in":  workshop.signInExpires,
		"older":    workshop.causeOfAnOlderService,
		"file":     workshop.resolveAndRemove,
		"socket":   workshop.throughASocket,
		"address":  workshop.throughAnAddress,
		"postgres": workshop.onPostgreSQL,
	} {
		t.Run(name, func(t *testing.T) { story(workshop{dir: needs.SocketDir(t), idemctl: built.idemctl}, t) })
	}
}

// serve opens the workshop's store as a service does. The result has no browser.
func (w workshop) serve(t *testing.T, opts ...idem.Option) *tab {
	t.Helper()
	g, err := idem.Open(filepath.Join(w.dir, "jobs.db"), opts...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = g.Close() }) // the test may have closed it
	return &tab{guard: g}
}

func (w workshop) eventsOutlastARestart(t *testing.T) {
	service := w.serve(t, admin.Socket(admin.Config{}))
	b := w.signIn(t, "--hide-values")
	b.open(t, "events")
	b.waitForStatus(t, "Live")
	require.Error(t, w.each(t, "thumbnails", "missing.jpg").Run())
	b.waitForText(t, "exit code 2")
	require.NotContains(t, b.text(t, "#log"), "no such file")

	require.NoError(t, service.guard.Close())
	b.waitForStatus(t, "no service has the file open")
	service = w.serve(t)
	b.waitForStatus(t, "no admin socket")
	require.NoError(t, service.guard.Close())
	service = w.serve(t, admin.Socket(admin.Config{}))
	b.waitForStatus(t, "Live")
	_, err := service.call(t, "1", errors.New("first line\nsecond line"))
	require.Error(t, err)
	b.waitForText(t, "second line")
	b.do(t, chromedp.EmulateViewport(1200, 800))
	require.Regexp(t, `(?s)first line\nsecond line.*disconnected.*exit code 2`, eval[string](t, b, `document.getElementById("log").innerText`))
}

// paste runs the command of a page that contains a text, in another directory. A prompt needs a
// terminal, so it is answered with --yes.
func (w workshop) paste(t *testing.T, b *tab, page, text string) string {
	t.Helper()
	b.open(t, page)
	line := eval[string](t, b, `[...document.querySelectorAll(".command")].map((e) => e.innerText).find((c) => c.includes("`+text+`")) ?? ""`)
	require.NotEmpty(t, line, "%s prints no %s", page, text)
	line = strings.NewReplacer(" purge ", " purge --yes ", " drop ", " drop --yes ").Replace(line)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + filepath.Dir(w.idemctl), "HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s: %s", line, out)
	return string(out)
}

func (w workshop) printedCommandsWork(t *testing.T) {
	service := w.serve(t, admin.Socket(admin.Config{}))
	require.NoError(t, w.each(t, "thumbnails", "verbose").Run())
	events := service.addEvents(t, 3, "-1", "it's", "3", "4")
	b := w.signIn(t)
	require.Equal(t, "idemctl --db "+filepath.Join(w.dir, "jobs.db")+" ui --allow-writes", b.text(t, "footer .command"))

	for text, want := range map[string]string{"--completed": "completed", "--failed": "failed", "--retry": "", "purge": ""} {
		id := "it's  $" + strings.ToUpper(text)
		_, err := service.call(t, id, errNoAnswer)
		require.Error(t, err)
		w.paste(t, b, "record?key=order/"+id, text)
		rec, err := service.guard.Store().Get(t.Context(), idem.Key{Scope: "order", ID: id})
		if want == "" {
			require.ErrorIs(t, err, idem.ErrNotFound, text)
		} else {
			require.Equal(t, want, rec.State.String())
		}
	}
	require.Contains(t, w.paste(t, b, "record?key=thumbnails/verbose&value=show", "--run-output"), "\n100000\n")
	w.paste(t, b, "event?number=4", "drop")
	w.paste(t, b, "event?id=-1", "retry")
	w.paste(t, b, "event?id=it's", "drop")
	w.paste(t, b, "outbox", "retry --all")
	stats, err := events.Stats(t.Context())
	require.NoError(t, err)
	require.Equal(t, [2]uint64{2, 0}, [2]uint64{stats.Depth, stats.Parked})
}

func (w workshop) runningBatchRefreshes(t *testing.T) {
	gate := filepath.Join(w.dir, "gate")
	require.NoError(t, exec.CommandContext(t.Context(), "mkfifo", gate).Run())
	slow := w.each(t, "thumbnails", "slow.jpg")
	require.NoError(t, slow.Start())
	t.Cleanup(func() { _ = slow.Wait() })
	require.Eventually(t, func() bool { return w.ran("slow.jpg") == 1 }, time.Minute, 10*time.Millisecond)
	b := w.signIn(t)
	b.open(t, "batch?scope=thumbnails")
	b.waitForText(t, "1 running")
	require.NoError(t, os.WriteFile(gate, []byte("\n"), 0o600))
	b.waitForText(t, "1 done")
	b.wait(t, `document.getElementById("running") === null`)
}
