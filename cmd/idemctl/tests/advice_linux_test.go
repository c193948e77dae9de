package tests

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestHintsKeepPipefail runs each hint with a pipe whose first command fails.
func TestHintsKeepPipefail(t *testing.T) {
	needs.Programs(t, "bash")
	t.Parallel()
	hint := regexp.MustCompile(`Try: .*?\b((?:ba)?sh -[^']*)'[^']*'( sh \S+)`)
	for _, c := range []struct{ flags, script string }{
		{"", `'echo {} | gzip'`},
		{"", `'echo {.} | gzip'`},
		{"", `'echo "$1" | gzip' {}`},
		{"", `'echo "$1" | gzip' sh {= s/a/b/ =}`},
		{"", ""},
		{"--format csv --key {name}", `'echo | gzip'`},
	} {
		s, each := newShop(t), `printf 'name\nshop\n' | idemctl each --scope dump `+c.flags+" -- "
		rejected := s.startProgram("sh", "-c", each+"bash -e -o pipefail -c "+c.script)
		code, _ := rejected.end(t)
		require.Equal(t, app.ExitUsage, code, rejected.err.String())
		advised := hint.FindStringSubmatch(rejected.err.String())
		require.NotNil(t, advised, rejected.err.String())
		code, _ = s.startProgram("sh", "-c", each+advised[1]+`'false "$1" | cat; true'`+advised[2]).end(t)
		require.Equal(t, app.ExitFailure, code, advised[0])
	}
}

func TestPrintedPipeArchivesAGrowingLog(t *testing.T) {
	needs.Markdown(t)
	needs.Programs(t, "bash", "gzip", "tar")
	t.Parallel()
	tar, err := exec.LookPath("tar")
	require.NoError(t, err)
	j := newCronJob(t, printedFrom(t, "jobs-reference.md", "idemctl run --key live-logs", "```"))
	j.machine.write(t, "usr/local/bin/tar", "#!/bin/sh\n"+tar+` "$@"; exit 1`)
	j.machine.write(t, "logs/a.log", "today\n")

	warned := strings.Replace(printedFrom(t, "jobs.md", "idemctl run --key archive", "```"), " -- ", " --done-codes 1 -- ", 1)
	j.shell(warned)
	j.succeed("idemctl -q ls --state completed -o name | grep archive && ! test -e logs.tgz")

	j.succeed("sh job.sh")
	require.Equal(t, "today\n", j.succeed(tar+" -xzOf logs.tgz"))
}

func TestPrintedBackupsRestoreALostStore(t *testing.T) {
	needs.Markdown(t)
	needs.Programs(t, "gzip")
	t.Parallel()
	const job = "idemctl run --scope charge --key 1 --on-change rerun -- sh -c 'echo sent >>log'"
	for name, c := range map[string]struct{ save, restore string }{
		"export":     {printedFrom(t, "cli.md", "idemctl export /backup", "\n"), "idemctl import idem.jsonl"},
		"filtered":   {printedFrom(t, "cli.md", "idemctl export --with-secret --prefix", "\n"), "idemctl import charges.jsonl"},
		"compressed": {printedFrom(t, "cli.md", "idemctl export new.jsonl", "```"), printedFrom(t, "cli.md", "gzip -dc idem.jsonl.gz", "\n")},
		"guide":      {printedFrom(t, "backup.md", "idemctl export ", " &&"), "idemctl import all.jsonl"},
		"snapshot":   {printedFrom(t, "backup.md", "idemctl --db idem.db snapshot", "\n"), "idemctl restore backup.db"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			for _, step := range []string{job, strings.ReplaceAll(c.save, "/backup/", ""), "rm idem.db", c.restore, job} {
				s.shell(t, step)
			}
			require.Equal(t, []string{"sent"}, s.lines("log"))
		})
	}
}

func TestPrintedMergeNeedsPreparedJobs(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	merge := printedFrom(t, "backup.md", "idemctl export --db old.db", "```")
	batch := func(flags string) string {
		return "idemctl each --scope mail -a list --as-is space --input list " + flags + " -- sh -c 'test ! -e outage && echo sent >>log' {}"
	}
	const accept = "--db main.db --accept-command --on-change accept"
	for name, c := range map[string]struct {
		prepare string
		runs    int
	}{
		"marked and accepted": {batch(accept+" --mark-done") + " && " + batch(accept), 3},
		"the failure is kept": {batch(accept), 4},
		"not prepared":        {"true", 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.shell(t, "echo 007 >list; touch outage; ! "+batch("--db main.db --on-change rerun")+" && rm outage")
			s.shell(t, `printf '%s\n' 007 ' a, "b" ' "$(seq -s x 200)" >list; `+batch("--db old.db --on-change rerun"))
			s.shell(t, merge)
			s.shell(t, c.prepare)
			s.shell(t, batch("--db main.db --on-change rerun"))
			require.Len(t, s.lines("log"), c.runs)
		})
	}
}

// TestRecipesKeepTheirRecordsWithoutAList has an outage that outlasts the default retention.
// The inbox's script does not call each meanwhile, so its outage lasts a year.
func TestRecipesKeepTheirRecordsWithoutAList(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	recipes := printedRecipes(t)
	recipes["folder"] = printedFrom(t, "jobs.md", "rm -f logs.txt", "```")
	const lists = "inbox logs release customers.csv"
	outages := map[string]struct {
		begin, end string
		recipes    []string
	}{
		"broken link": {
			"mkdir away && mv " + lists + " away && for name in " + lists + "; do ln -s disk/$name; done", "mv away disk",
			[]string{"inbox", "folder", "sheet", "quota", "migrate"},
		},
		"unreadable subfolder": {"ln -s /bin/false usr/local/bin/find", "rm usr/local/bin/find", []string{"inbox", "folder"}},
	}
	for what, outage := range outages {
		for _, name := range outage.recipes {
			t.Run(what+"/"+name, func(t *testing.T) {
				t.Parallel()
				j := newCronJob(t, recipes[name])
				j.machine.write(t, "usr/local/bin/gzip", "#!/bin/sh\n"+`exec ./send.sh "${2%.log}"`)
				j.list("a")
				j.succeed("mkdir logs && touch logs/a.log && sh job.sh release")
				j.succeed(outage.begin)
				days := 500
				if name == "inbox" {
					days = 365
				}
				for j.day < days {
					j.advanceTo(j.day + 29)
					j.succeed("! sh job.sh release")
				}
				j.advanceTo(j.day + 1)
				j.succeed(outage.end + " && sh job.sh release")
				require.Equal(t, "a\n", j.machine.file(t, "log"))
			})
		}
	}
}
