//go:build unix

package ui

import (
	"bufio"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// convert is the command of the batch. An item that has run before succeeds.
const convert = `echo "$1" >>ran
[ "$(grep -cxF "$1" ran)" -gt 1 ] && exit
case $1 in
*broken*) printf '\033[1mreading\033[0m %s\n10%%\r50%%\r\n' "$1"; printf 'bad header <script>document.title="taken"</script> \377\376\n' >&2; exit 1;;
*missing*) echo "no such file" >&2; exit 2;;
*huge*) echo "allocating"; kill -KILL $$;;
*verbose*) seq 200000; echo 'finished with warnings' >&2;;
*slow*) read -r _ <gate;;
*) echo "converted $1";;
esac`

// workshop is a directory in which idemctl runs.
type workshop struct {
	dir, idemctl string
	server       string // if set, the URL of the store instead of the file jobs.db
	addr         string // if set, the admin API through which the web UI reaches the store
}

func newWorkshop(t *testing.T) workshop {
	t.Helper()
	needs.Programs(t, "go", "sh", "seq", "mkfifo", "chromium")
	w := workshop{dir: t.TempDir()}
	w.idemctl = filepath.Join(w.dir, "idemctl")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", w.idemctl, "github.com/idembolt/idem/cmd/idemctl").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, exec.CommandContext(t.Context(), "mkfifo", filepath.Join(w.dir, "gate")).Run())
	return w
}

func (w workshop) command(t *testing.T, args ...string) *exec.Cmd {
	store := []string{"--db", cmp.Or(w.server, "jobs.db")}
	if w.addr != "" && args[0] == "ui" {
		store = []string{"--addr", w.addr}
	}
	cmd := exec.CommandContext(t.Context(), w.idemctl, append(store, args...)...)
	cmd.Dir = w.dir
	return cmd
}

func (w workshop) each(t *testing.T, scope string, items ...string) *exec.Cmd {
	cmd := w.command(t, "each", "--scope", scope, "--", "sh", "-c", convert, "sh", "{}")
	cmd.Stdin = strings.NewReader(strings.Join(items, "\n") + "\n")
	return cmd
}

// ran counts the runs of an item.
func (w workshop) ran(item string) int {
	lines, _ := os.ReadFile(filepath.Join(w.dir, "ran")) // none before the first item
	return strings.Count(string(lines), item+"\n")
}

// startUI starts idemctl ui, and returns the URL that it prints.
func (w workshop) startUI(t *testing.T, flags ...string) (cmd *exec.Cmd, address string) {
	t.Helper()
	cmd = w.command(t, append([]string{"ui"}, flags...)...)
	printed, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	line, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)
	return cmd, strings.TrimSpace(line)
}

// signIn starts idemctl ui and shows it in a new tab.
func (w workshop) signIn(t *testing.T, flags ...string) *tab {
	t.Helper()
	_, address := w.startUI(t, flags...)
	b := newTab(t)
	b.signIn(t, address)
	return b
}

func (b *tab) signIn(t *testing.T, address string) {
	t.Helper()
	b.url, _, _ = strings.Cut(address, "?")
	b.do(t, chromedp.Navigate(address))
}

// reach waits for a heading, and checks the page at two widths. With IDEM_SHOTS=DIR it leaves pictures there.
func (b *tab) reach(t *testing.T, name, heading string) {
	t.Helper()
	b.wait(t, `document.querySelector("h1").textContent === "`+heading+`"`)
	require.NotEqual(t, "taken", eval[string](t, b, `document.title`))
	for _, look := range []struct {
		name  string
		width int64
	}{{"narrow", 360}, {"wide", 1280}} {
		b.do(t, chromedp.EmulateViewport(look.width, 800))
		require.LessOrEqual(t, eval[int64](t, b, `document.documentElement.scrollWidth`), look.width, "%s %s", look.name, name)
		if dir := os.Getenv("IDEM_SHOTS"); dir != "" {
			png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, "batch-"+name+"-"+look.name+".png"), png, 0o600))
		}
	}
}

func (b *tab) press(t *testing.T, selector string) {
	t.Helper()
	b.do(t, chromedp.Focus(chromedp.CSS(selector)), chromedp.KeyEvent("\r"))
}

func (b *tab) text(t *testing.T, selector string) string {
	t.Helper()
	return eval[string](t, b, `[...document.querySelectorAll("`+selector+`")].map((e) => e.textContent).join("|")`)
}

// TestBatch follows an operator through a batch of idemctl each that is still running.
func TestBatch(t *testing.T) {
	needs.Time(t)
	w := newWorkshop(t)
	items := []string{
		"photos/a.jpg", "photos/b.jpg", "photos/verbose.jpg", "photos/broken-1.jpg", "photos/broken-2.jpg", "photos/broken <b>3.jpg",
		"photos/2026/summer holidays/missing from the memory card.jpg", "photos/huge-1.tif", "photos/huge-2.tif",
	}
	require.NoError(t, w.each(t, "welcome-mails", "ada@example.com").Run())
	require.Error(t, w.each(t, "thumbnails", items...).Run())
	slow := w.each(t, "thumbnails", "photos/slow.jpg")
	require.NoError(t, slow.Start())
	t.Cleanup(func() { _ = slow.Wait() })
	require.Eventually(t, func() bool { return w.ran("photos/slow.jpg") == 1 }, time.Minute, 10*time.Millisecond)

	b := w.signIn(t, "--allow-writes")
	b.reach(t, "overview", "2 keys are interrupted")
	require.Equal(t, "3|4|2|1|1|0|0|0", b.text(t, ".batches td.number:not(.wide)"))
	b.press(t, ".batches a")
	b.reach(t, "counts", "Batch thumbnails")
	require.Equal(t, "3 done|4 failed|2 interrupted|1 running", b.text(t, ".states a"))
	require.Equal(t, "3|2|1", b.text(t, "td.number"))

	b.open(t, "record?key=thumbnails/photos/broken-1.jpg&value=show")
	b.reach(t, "failed", "thumbnails/photos/broken-1.jpg")
	require.Equal(t, "failed", b.text(t, ".lead .state"))
	require.Equal(t, "reading photos/broken-1.jpg\n10%\n50%\n", b.text(t, ".output span:not(.stderr)"))
	require.Equal(t, `bad header <script>document.title="taken"</script> \xff\xfe`+"\n", b.text(t, ".output .stderr"))
	b.open(t, "record?key=thumbnails/photos/huge-1.tif&value=show")
	b.reach(t, "interrupted", "thumbnails/photos/huge-1.tif")
	require.Equal(t, "allocating\n", b.text(t, ".output"))
	b.open(t, "record?key=thumbnails/photos/verbose.jpg&value=show")
	b.reach(t, "large", "thumbnails/photos/verbose.jpg")
	require.Contains(t, b.text(t, ".output.end span:not(.stderr)"), "\n200000\n")

	// Release one of the interrupted items.
	b.open(t, "records?prefix=thumbnails/")
	require.Equal(t, "0 selected", b.text(t, "#picked"))
	b.do(t, chromedp.Click(chromedp.CSS("#pick-all")))
	require.Equal(t, "9 selected", b.text(t, "#picked"), "the running item has no checkbox")
	b.do(t, chromedp.Click(chromedp.CSS("#pick-all")), chromedp.Click(chromedp.CSS(`input[aria-label$="huge-1.tif"]`)))
	b.reach(t, "list", "Records")
	b.press(t, "button[value=resolve]")
	b.reach(t, "outcome", "What was the outcome of the 1 selected key?")
	b.do(t, chromedp.Click(chromedp.CSS("input[value=retry]")), chromedp.SendKeys(chromedp.CSS("input[name=reason]"), "no thumbnail was written\r"))
	b.reach(t, "resolve", "Resolve 1 record?")
	b.press(t, "button.main")
	b.reach(t, "resolved", "Resolved 1 record")

	// Remove the whole scope. The interrupted item stays, and so does what runs after the preview.
	b.open(t, "records?prefix=thumbnails/")
	b.press(t, `.bulk a[href*="do=remove"]`)
	b.reach(t, "remove", "Remove 7 records?")
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "gate"), []byte("\n"), 0o600))
	require.NoError(t, slow.Wait())
	require.NoError(t, w.each(t, "thumbnails", "photos/huge-1.tif", "photos/broken-1.jpg").Run())
	require.Equal(t, 2, w.ran("photos/huge-1.tif"))
	b.press(t, "button.main")
	b.reach(t, "removed", "Removed 6 records")
	left, err := w.command(t, "ls", "-o", "name", "--kind", "run,run.chunk").Output()
	require.NoError(t, err)
	require.Equal(t, []string{
		"thumbnails/photos/broken-1.jpg", "thumbnails/photos/huge-1.tif", "thumbnails/photos/huge-2.tif",
		"thumbnails/photos/slow.jpg", "welcome-mails/ada@example.com",
	}, strings.Fields(string(left)))
}
