package main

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

// fromGuide returns the text of docs/jobs.md between before and after.
func fromGuide(t *testing.T, before, after string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "jobs.md"))
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(page), before)
	text, _, found := strings.Cut(text, after)
	require.True(t, found, "the guide lacks %q", before)
	return text
}

func TestRecipeBackupMailsOnlyFailures(t *testing.T) {
	needs.Time(t)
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

func TestRecipeDailyQuota(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const runPID = "$(cut -d' ' -f4 /proc/$PPID/stat)" // the parent of each
	for name, fault := range map[string]string{
		"healthy":           "",
		"one bad address":   "1) exit 1",
		"bad portion":       "1|2) exit 1",
		"interrupted items": "1|2) kill -KILL $$",
		"each stopped":      "2) kill -TERM $PPID; sleep 1",
		"call stopped":      "2) kill -TERM " + runPID + "; sleep 1",
		"call killed":       "2) kill -KILL " + runPID + " $PPID $$",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := install(t)
			mail := i.cron(t)
			line := fromGuide(t, "cd /srv/news && ", "`")
			i.write(t, "customers.csv", "id,name,email\n1,A,1\n2,B,2\n3,C,3\n4,D,4\n5,E,5\n")
			i.write(t, "send.sh", "#!/bin/sh\n"+held+"printf $1 | tee -a tried\ncase $1 in "+fault+"\nesac\n")
			script := fromGuide(t, "cat >quota.sh <<'END'\n", "END\n")

			for day, want := range []string{"12", "1234", "12345", "12345"} {
				// A new key stands in for a new date.
				i.write(t, "quota.sh", strings.Replace(script, "--key news", fmt.Sprint("--key day", day), 1))
				first := line
				if day == 0 {
					first = overlap(line)
				}
				mailed := mail(first) + mail(line)
				require.Equal(t, want, i.file(t, "tried"), "day %d: %s", day, mailed)
				if fault == "" {
					require.Empty(t, mailed)
				} else if day == 0 {
					require.NotEmpty(t, mailed)
				}
			}
		})
	}
}

func TestRecipeMigrationsKeepTheirOrder(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	i := install(t)
	sh := i.cron(t)
	i.write(t, "migrate.sh", fromGuide(t, "cat >migrate.sh <<'END'\n", "END\n"))
	i.write(t, "v1/migrations/001.sh", held+"exit 1")
	i.write(t, "v1/migrations/002.sh", "echo second")
	require.NotContains(t, sh(overlap("sh migrate.sh v1")), "second\n")

	i.write(t, "v1/migrations/001.sh", "echo first")
	require.Contains(t, sh("sh migrate.sh v1"), "first\nsecond\n")
	require.Contains(t, sh("cp -R v1 v2; sh migrate.sh v2"), "2 items: 2 skipped")
}
