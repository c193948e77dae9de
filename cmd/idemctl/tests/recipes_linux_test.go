package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// held is a script that runs until overlap releases it.
const held = "touch \"$ROOT/started\"; until [ -e \"$ROOT/released\" ]; do sleep 0.02; done\n"

// overlap returns a script that runs line, and runs it again while the first call is held.
func overlap(line string) string {
	return fmt.Sprintf(`(%[1]s; touch started) & until [ -e started ]; do sleep 0.02; done
		(%[1]s) & sleep 1; touch released; wait`, line)
}

func (i *installed) write(t *testing.T, name, text string) {
	t.Helper()
	name = filepath.Join(i.root, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	syscall.ForkLock.RLock() // as in install
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(name, []byte(text), 0o755))
}

// cron returns a function that runs a script as cron does: it ignores the exit code, and returns the output as the mail.
func (i *installed) cron(t *testing.T) func(script string) string {
	t.Helper()
	env := append(os.Environ(), "ROOT="+i.root, "IDEM_DB="+i.root+"/var/lib/shop/idem.db", "TZ="+noonZone())
	return func(script string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script+"\ntrue")
		cmd.Dir, cmd.Env = i.root, env
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
}

// fromGuide returns the text of a page in docs between before and after.
func fromGuide(t *testing.T, name, before, after string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", name))
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(page), before)
	text, _, found := strings.Cut(text, after)
	require.True(t, found, "%s lacks %q", name, before)
	return text
}

// printedScript returns a script that the page of recipes creates.
func printedScript(t *testing.T, name string) string {
	t.Helper()
	script := fromGuide(t, "recipes.md", "cat >"+name+" <<'END'\n", "END\n")
	require.Contains(t, script, "--timeout", "%s runs unattended", name)
	return script
}

// cronLine returns the command of the recipes' crontab line for a script.
func cronLine(t *testing.T, script string) string {
	t.Helper()
	return "sh " + script + fromGuide(t, "recipes.md", "&& sh inbox.sh", "`")
}

func TestRecipeBackupMailsOnlyFailures(t *testing.T) {
	needs.Page(t)
	t.Parallel()
	i := install(t)
	mail := i.cron(t)
	line := regexp.MustCompile(`idemctl -q run .*`).FindString(i.example(t, "crontab"))

	i.write(t, "usr/local/bin/shop-backup", "#!/bin/sh\nexit 3\n")
	require.Contains(t, mail(line), "exit code 3")

	i.write(t, "usr/local/bin/shop-backup", "#!/bin/sh\n"+held+"echo done | tee -a backups\n")
	require.Empty(t, mail(overlap(line)))
	require.Empty(t, mail(line))
	require.Equal(t, "done\n", i.file(t, "backups"))
}

func TestRecipeQuotaSurvivesSignals(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	const runPID = "$(cut -d' ' -f4 /proc/$PPID/stat)" // the parent of each
	for name, fault := range map[string]string{
		"interrupted items": "1|2) kill -KILL $$",
		"each stopped":      "2) kill -TERM $PPID; sleep 1",
		"call stopped":      "2) kill -TERM " + runPID + "; sleep 1",
		"call killed":       "2) kill -KILL " + runPID + " $PPID $$",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := install(t)
			mail := i.cron(t)
			line := cronLine(t, "quota.sh")
			i.write(t, "customers.csv", "id,name,email\n1,A,1\n2,B,2\n3,C,3\n4,D,4\n5,E,5\n")
			i.write(t, "send.sh", "#!/bin/sh\nprintf $1 | tee -a tried\ncase $1 in "+fault+"\nesac\n")
			script := printedScript(t, "quota.sh")

			for day, want := range []string{"12", "1234", "12345", "12345"} {
				// A new key stands in for a new date.
				i.write(t, "quota.sh", strings.Replace(script, "--key news", fmt.Sprint("--key day", day), 1))
				mailed := mail(line) + mail(line)
				require.Equal(t, want, i.file(t, "tried"), "day %d: %s", day, mailed)
				if day == 0 {
					require.NotEmpty(t, mailed)
				}
			}
		})
	}
}

func TestRecipeAlertsOncePerState(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	j := newCronJob(t, printedScript(t, "alert.sh"))
	j.machine.write(t, "notify.sh", "#!/bin/sh\n"+`echo "$1"; [ "$1" != killed ] || exit 137`)
	require.Equal(t, "up\ndown\nup\n", j.succeed("for state in up up down down up; do sh job.sh $state; done"))

	j.succeed("! sh job.sh killed")
	require.Equal(t, "down\n", j.succeed("sh job.sh down"), "an interrupted alert must not block the next")
}

func TestRecipeRedoesOnlyDeletedOutputs(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	j := newCronJob(t, fromGuide(t, "recipes.md", "cat >redo.sh <<'END'\n", "END\n"))
	j.machine.write(t, "copy.sh", printedScript(t, "copy.sh"))
	j.machine.write(t, "usr/local/bin/cp", "#!/bin/sh\n"+`touch "$2" && echo "$2" >>log`)
	j.machine.write(t, "photos.txt", "kept\r\ndeleted\nback\\slash \nhashed\tname\nhashed\tdeleted\n")
	j.succeed("mkdir copies && sh copy.sh --as-is space --file photos.txt && rm log")

	j.succeed("mv copies away && ! sh job.sh && mv away copies")
	j.succeed("rm copies/*deleted && sh job.sh && sh job.sh")
	require.Equal(t, "copies/deleted\ncopies/hashed\tdeleted\n", j.machine.file(t, "log"))
}

// An item that never completed has no output either, but nothing of it was deleted.
func TestRecipeRedoesOnlyCompletedItems(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	j := newCronJob(t, fromGuide(t, "recipes.md", "cat >redo.sh <<'END'\n", "END\n"))
	j.machine.write(t, "copy.sh", printedScript(t, "copy.sh"))
	j.machine.write(t, "usr/local/bin/cp", "#!/bin/sh\n"+`echo "$2" >>log
		case $2 in *permanent|*retryable) exit 1;; *interrupted) exit 137;; esac
		touch "$2"`)
	j.succeed("mkdir copies && echo deleted | sh copy.sh")
	j.succeed("! echo permanent | sh copy.sh --on-failure replay")
	j.succeed("! echo retryable | sh copy.sh")
	j.succeed("! echo interrupted | sh copy.sh")
	j.machine.write(t, "photos.txt", "permanent\nretryable\ninterrupted\nunstarted\ndeleted\n")

	j.succeed("rm log copies/deleted; sh job.sh; true")
	require.Equal(t, "copies/deleted\n", j.machine.file(t, "log"))
	require.Equal(t, "copy/permanent\n", j.succeed("idemctl -q ls --state failed -o name"))
}
