package tests

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// printedFrom returns the text of a page in docs that begins with start and precedes end.
func printedFrom(t *testing.T, name, start, end string) string {
	t.Helper()
	return start + fromGuide(t, name, start, end)
}

// succeed runs a script that must exit with 0, and returns its output.
func (j *cronJob) succeed(script string) string {
	j.t.Helper()
	out, ok := strings.CutSuffix(j.shell(script+"\necho status $?"), "status 0\n")
	require.True(j.t, ok, "day %d: %s: %s", j.day, script, out)
	return out
}

// failAt runs the recipe while one of its programs is replaced by a script that fails. The recipe must fail too.
func (j *cronJob) failAt(program, script string) {
	j.t.Helper()
	j.machine.write(j.t, "broken/"+program, "#!/bin/sh\ntouch \"$ROOT/reached\"\n"+script+"\nexit 1\n")
	j.succeed(`! PATH="$ROOT/broken:$PATH" sh job.sh release`)
	j.succeed("rm -r broken reached")
}

// TestPrintedCopiesSurviveFailures breaks each stage of the commands that replace a file every night. The earlier copy must
// remain, and a retry must replace it.
func TestPrintedCopiesSurviveFailures(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	needs.Programs(t, "bash", "gzip", "tar")
	t.Parallel()
	const half = "printf half"
	for name, c := range map[string]struct {
		script string
		read   string            // prints the copy, and fails if it is invalid
		stages map[string]string // what each program does before it fails
	}{
		"run": {
			printedFrom(t, "jobs.md", "idemctl run --key archive", "```"),
			"tar -xzOf logs.tgz",
			map[string]string{"tar": half, "gzip": half, "mv": ""},
		},
		"growing logs": {
			printedFrom(t, "jobs-reference.md", "idemctl run --key live-logs", "```"),
			"tar -xzOf logs.tgz",
			map[string]string{"tar": half + "; exit 2", "gzip": half, "mv": ""},
		},
		"each": {
			"echo shop | idemctl each --scope dump --once-per day -- " + fromGuide(t, "jobs.md", "With a pipe, that becomes `", "`"),
			"gzip -dc shop.gz",
			map[string]string{"pg_dump": half, "gzip": half, "mv": ""},
		},
		"snapshot": {
			fromGuide(t, "cli.md", "idemctl snapshot /backup/idem.db\n", "```"),
			"idemctl ls --db remote/idem.db -o name",
			map[string]string{"idemctl": half, "scp": `target=${2#backup:}; printf half >"remote/${target:-$1}"`, "ssh": "", "mv": ""},
		},
		"export": {
			fromGuide(t, "cli.md", "--state completed charges.jsonl\n", "```"),
			"gzip -dc idem.jsonl.gz",
			map[string]string{"idemctl": half, "gzip": half + ` >"$2.gz"`, "mv": ""},
		},
		"metrics": {
			fromGuide(t, "prometheus/README.md", "duplicate series:\n\n```sh\n", "```"),
			`grep '^idem_records{store="shop"}' var/lib/node_exporter/shop.prom`,
			map[string]string{"idemctl": half, "sed": half, "mv": ""},
		},
	} {
		for program, fault := range c.stages {
			t.Run(name+"/"+program, func(t *testing.T) {
				t.Parallel()
				j := newCronJob(t, c.script)
				j.succeed("rm usr/local/bin/tar && mkdir logs remote")
				j.machine.write(t, "usr/local/bin/pg_dump", "#!/bin/sh\ncat logs/a.log")
				j.machine.write(t, "usr/local/bin/scp", "#!/bin/sh\n"+`cp "$1" "remote/${2#backup:}"`)
				j.machine.write(t, "usr/local/bin/ssh", "#!/bin/sh\n"+`shift; cd remote && sh -c "$*"`)
				const addData = "idemctl run --key data --once-per day --retention 7d -- echo row >>logs/a.log"

				j.succeed(addData + " && sh job.sh")
				first := j.succeed(c.read)

				j.advanceTo(1)
				j.succeed(addData)
				j.failAt(program, fault)
				require.Equal(t, first, j.succeed(c.read))

				j.succeed("sh job.sh")
				require.NotEqual(t, first, j.succeed(c.read))
			})
		}
	}
}

// TestPrintedListsSurviveFailures breaks each stage that produces a list, after it has named an item. That item must not run
// until the list is complete.
func TestPrintedListsSurviveFailures(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	folder := printedFrom(t, "jobs.md", "rm -f logs.txt", "```")
	for name, c := range map[string]struct{ script, program, partial string }{
		"inbox":  {printedScript(t, "inbox.sh"), "find", "$PWD/inbox/c"},
		"folder": {folder, "find", "$PWD/logs/c.log"},
		"steps":  {printedScript(t, "migrate.sh"), "ls", "c.sh"},
		"filter": {printedScript(t, "migrate.sh"), "sed", "c.sh"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newCronJob(t, c.script)
			j.machine.write(t, "usr/local/bin/gzip", "#!/bin/sh\n"+`exec ./send.sh "${2%.log}"`)
			j.list("a")
			j.succeed("mkdir logs && touch logs/a.log && sh job.sh release")

			j.advanceTo(1)
			j.list("a", "b", "c")
			j.succeed("touch logs/b.log logs/c.log")
			j.failAt(c.program, `echo "`+c.partial+`"`)
			require.Equal(t, "a\n", j.machine.file(t, "log"))

			// A folder that has become a symbolic link keeps its keys.
			j.succeed("mkdir disk && mv inbox logs release disk && ln -s disk/* . && sh job.sh release")
			require.Equal(t, "a\nb\nc\n", j.succeed("sort log"))
		})
	}
}

// TestPrintedCommandsReportFailures breaks each stage of the printed commands that an operator runs.
func TestPrintedCommandsReportFailures(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	needs.Programs(t, "bash", "gzip")
	t.Parallel()
	idemctl, err := exec.LookPath("idemctl")
	require.NoError(t, err)
	failOnly := func(command string) string { return fmt.Sprintf(`[ "$1" = %s ] || exec %q "$@"`, command, idemctl) }
	failWith := func(flag string) string {
		return fmt.Sprintf(`case "$*" in *%s*) ;; *) exec %q "$@"; esac`, flag, idemctl)
	}
	ls := printedFrom(t, "cli.md", "idemctl ls --state failed -o name", "```")
	restore := fromGuide(t, "cli.md", "idemctl import /backup/idem.jsonl --dry-run\n", "\n")
	powerCut := printedFrom(t, "recovery.md", "for log in *.log", "```")
	for name, c := range map[string]struct{ script, program, fault string }{
		"ls/ls":            {ls, "idemctl", failOnly("ls")},
		"ls/get":           {ls, "idemctl", failOnly("get")},
		"import/empty":     {restore, "gzip", ""},
		"import/truncated": {restore, "gzip", "head -n 2 idem.jsonl"},
		"power cut/mark":   {powerCut, "idemctl", failWith("--mark-pending")},
		"power cut/each":   {powerCut, "idemctl", failWith(`"pack -- gzip"`)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newCronJob(t, c.script)
			j.succeed(printedFrom(t, "recovery.md", "echo one >a.log", "```"))
			j.succeed("! idemctl run --key bad --on-failure replay -- false")
			j.succeed("idemctl export idem.jsonl && gzip -k idem.jsonl")
			j.failAt(c.program, c.fault)
			j.succeed("sh job.sh && sh job.sh")
		})
	}
	t.Run("tail", func(t *testing.T) {
		t.Parallel()
		j := newCronJob(t, printedFrom(t, "cli.md", "bash -o pipefail -c 'idemctl tail", "\n"))
		j.machine.write(t, "usr/local/bin/idemctl", "#!/bin/sh\necho {}")
		j.machine.write(t, "usr/local/bin/jq", "#!/bin/sh\ncat")
		j.failAt("idemctl", "")
		j.failAt("jq", "")
		j.succeed("sh job.sh")
	})
}

func TestRecipeMigrationsStopAtResolvedFailure(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	for name, c := range map[string]struct{ command, want string }{
		"repair": {"idemctl purge migrate/b.sh --yes", "aB! ! ! bc -"},
		"skip":   {"idemctl resolve migrate/b.sh --completed --reason unneeded", "aB! ! ! c -"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newCronJob(t, printedScript(t, "migrate.sh"))
			j.ordered = true
			j.fault("b) failed; exit 1")
			j.callOn(0)
			j.succeed("idemctl resolve migrate/b.sh --failed broken --reason checked")
			j.fault("")
			j.callOn(0, 100)
			j.succeed(c.command)
			j.callOn(100, 101)
			require.Equal(t, c.want, strings.Join(j.calls, " "))
		})
	}
}

func TestRecipeMigrationsStopAtEditedStep(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	j := newCronJob(t, printedScript(t, "migrate.sh"))
	j.list("a", "c")
	j.succeed("sh job.sh release")
	j.list("a", "b", "c")
	j.succeed("echo : edited >>release/migrations/a.sh; ! sh job.sh release")
	require.Equal(t, "a\nc\n", j.machine.file(t, "log"))
	accept := "(cd release/migrations && echo a.sh" + fromGuide(t, "recipes.md", "(cd v1/migrations && echo 001.sh", "\n```")
	j.succeed("echo : edited >>release/migrations/c.sh; " + accept)
	j.succeed("! sh job.sh release") // the other edit still stops the job
	require.Equal(t, "a\nc\nb\n", j.machine.file(t, "log"), "a late step runs out of order")
	j.succeed(strings.Replace(accept, "a.sh", "c.sh", 1) + " && sh job.sh release")
}

func TestRecipeLastSuccessOfWeeklyJob(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	daily := printedFrom(t, "recipes.md", "idemctl -q ls --scope run", "#")
	j := newCronJob(t, strings.Replace(daily, "--since 26h", fromGuide(t, "recipes.md", "check it with `", "`"), 1))
	backup := "idemctl run --key backup " + fromGuide(t, "recipes.md", "run it with `", "`") + " -- true"

	// The record of a Sunday, which ends the week, has the shortest default retention.
	j.day = 7 - int(time.Now().UTC().Weekday())
	for range 2 {
		j.succeed(backup)
		j.advanceTo(j.day + 7)
		j.succeed("sh job.sh")
	}
	j.failAt("idemctl", "")
	j.failAt("grep", "")
	j.advanceTo(j.day + 2)
	j.succeed("! sh job.sh")
}
