package markstest

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	done    = "--mark-done"
	pending = "--mark-pending"
	day     = 24 * time.Hour
)

func stories() map[string]func(*job) {
	return map[string]func(*job){
		"done": doneIsLikeARun, "retention": doneHasTheRetentionOfARun, "failures": doneReplacesFailures,
		"changes": doneFollowsOnChange, "inputs": doneNeedsTheInputs, "imported": importedKeys,
		"pending": pendingRunsOnce, "command": pendingKeepsTheCommand, "count": pendingRestartsTheCount,
		"output": pendingLosesItsOutput, "respelled": noSpellingStandsForPending, "period": marksKeepToTheirPeriod,
		"spellings": pendingRunsOnceInAnySpelling, "resolved": interruptedItemsCanBeResolved,
		"unfinished": unfinishedItemsStay, "mistakes": mistakesMarkNothing, "preview": dryRunMarksNothing, "size": listKeepsItsSize,
		"waiting": pendingEndsTheWait,
	}
}

func doneIsLikeARun(j *job) {
	long := strings.Repeat("x", 300) // its key is hashed
	require.Regexp(j.t, "(?s)scope done is new.*3 items: 2 marked as done, 1 skipped", j.mark("b "+long+" b", done, 0))
	require.Contains(j.t, j.mark("b", done, 0), "1 item: 1 skipped")
	j.call("a b "+long, "", 0, "a")
	require.Equal(j.t, "marked as done without running", j.get("b").Note)
	j.exits(0, j.command("run", "--lock-timeout=1m", "--scope", j.scope, "--key", "b", "--", "sh", "-c", work, "sh", "b"))

	j.args = []string{"{}", "more"}
	require.Contains(j.t, j.mark("c", done, 125), "nothing was marked")
	require.NotContains(j.t, j.mark("c", done+" --accept-command", 0), "is new")
	j.call("a b c d", "", 0, "d")
}

func doneHasTheRetentionOfARun(j *job) {
	for _, c := range []struct {
		item, flags string
		want        time.Duration
	}{
		{"a", "--retention 30d", 30 * day},
		{"d", "", 500 * day},
		{"b", "--retention 4d", 4 * day},
		{"c", "--retention 400d --keep-listed", 500 * day},
		{"a", "--retention 4d", 30 * day},
		{"a", "--retention 40d", 40 * day},
		{"b", "--keep-listed --retention 30d", 30 * day * 5 / 4},
	} {
		j.mark(c.item, done+" "+c.flags, 0)
		require.Equal(j.t, c.want, j.get(c.item).lifetime(), c)
	}
	j.mark("c", pending+" --keep-listed --retention 800d", 0)
	j.mark("c", done, 0)
	require.Equal(j.t, 500*day, j.get("c").lifetime())
	require.Empty(j.t, j.idemctl(0, "-q ls --kind each.command --id $S --expires-within 500d -o name"), "the command check outlasts the items")
}

func doneReplacesFailures(j *job) {
	j.behave("permanent", "exit 1")
	j.behave("retryable", "exit 1")
	j.call("permanent", "--on-failure replay", 1, "permanent")
	j.call("retryable", "", 1, "retryable")
	require.Contains(j.t, j.mark("permanent retryable", done+" -o json", 0), `"list_items":2,"remaining":0`)
	require.Contains(j.t, j.mark("other", done+" -o json", 0), `"marked":1`)
	j.call("permanent retryable", "", 0, "")
}

func doneFollowsOnChange(j *job) {
	j.flags, j.args = "--format csv --key {id}", []string{"{id}", "{sum}"}
	j.call("id,sum a,1 b,1", "", 0, "a b")
	require.Contains(j.t, j.mark("id,sum a,2 c,2", done, 1), "changed since it ran")
	j.call("id,sum a,1 c,2", "", 0, "")

	j.mark("id,sum a,2", done+" --on-change accept", 0)
	require.Contains(j.t, j.idemctl(0, "get $S/a --run-output"), "output of a")
	j.mark("id,sum b,2", done+" --on-change rerun", 0)
	require.NotContains(j.t, j.idemctl(0, "get $S/b --run-output"), "output of b")
	j.call("id,sum a,2 b,2 c,2", "", 0, "")
	j.call("id,sum a,3 b,2 c,3", "--on-change rerun", 0, "a c")
}

func doneNeedsTheInputs(j *job) {
	j.flags = "--input {}.in --on-change rerun"
	j.write("a.in", "1")
	require.Contains(j.t, j.mark("a missing", done, 1), "1 marked as done, 1 failed")
	j.write("missing.in", "1")
	j.call("a missing", "", 0, "missing")
	j.write("a.in", "2")
	j.call("a missing", "", 0, "a")
	require.NoError(j.t, os.Remove(filepath.Join(j.dir, "a.in")))
	j.mark("a", done, 0)
	j.mark("a", pending, 0)
}

func importedKeys(j *job) {
	j.call("first", "", 0, "first")
	j.write("keys.csv", "key,code\npaid,200\ndeclined,402\nagain,200\n")
	j.idemctl(0, "import keys.csv --format csv --scope $S --column code=code")
	require.Contains(j.t, j.mark("paid declined", done, 0), "1 marked as done, 1 skipped")
	j.mark("again", pending, 0)
	j.call("paid declined again", "", 0, "again")
}

func pendingRunsOnce(j *job) {
	j.behave("c", "exit 1")
	j.call("a b c d", "--on-failure replay --retention 90d", 1, "a b c d")
	j.behave("c", "")
	before := j.get("b")
	out := j.mark("c b x y x", pending+" -q", 0)
	require.Equal(j.t, 1, strings.Count(out, "\n"), out)
	require.Contains(j.t, out, "no record of 2 listed items")
	marked := j.get("b")
	require.Equal(j.t, []string{"retryable", "marked as pending"}, []string{marked.State, marked.Error})
	require.WithinDuration(j.t, before.ExpiresAt, marked.ExpiresAt, time.Second)
	require.Contains(j.t, j.mark("c b", pending, 0), "2 items: 2 skipped")
	require.Contains(j.t, j.mark("a", pending+" --dry-run", 0), "1 would be marked as pending")

	j.call("a b c d", "--limit 1", 0, "b")
	j.call("a b c d", "", 0, "c")
	j.call("a b c d", "", 0, "")
	require.Empty(j.t, j.get("b").Note)
	require.Equal(j.t, 500*day, j.get("b").lifetime())
}

func pendingEndsTheWait(j *job) {
	j.flags = "--backoff 1h"
	j.behave("a", "exit 1")
	for range 3 { // so that the last wait outlasts a slow test
		j.call("a", "", 1, "a")
		require.Contains(j.t, j.mark("a", pending, 0), "1 marked as pending")
	}
	j.call("a", "", 1, "a")
	j.call("a b", "", 75, "b")
	j.mark("a", "--dry-run", 75)
	j.mark("a", done, 0)
	j.call("a b", "", 0, "")
}

func pendingKeepsTheCommand(j *job) {
	rejectsAnother := func() {
		j.args = []string{"{}", "more"}
		j.call("a", "", 125, "")
		j.args = nil
	}
	j.call("a", "", 0, "a")
	j.mark("a", pending, 0)
	rejectsAnother()
	j.behave("a", "exit 1")
	j.call("a", "", 1, "a")
	rejectsAnother()
}

func pendingRestartsTheCount(j *job) {
	j.flags = "--give-up-after 2"
	j.behave("a", "exit 1")
	for range 2 {
		j.call("a", "", 1, "a")
		j.call("a", "", 1, "a")
		j.call("a", "", 1, "")
		j.mark("a", pending, 0)
	}
}

func pendingLosesItsOutput(j *job) {
	const chunks = "-q ls --kind run.chunk -o name" // no other story has any
	j.behave("large", "seq 100000")
	j.call("large", "", 0, "large")
	require.NotEmpty(j.t, j.idemctl(0, chunks))
	j.mark("large", pending, 0)
	require.Empty(j.t, j.idemctl(0, chunks))
	j.idemctl(0, "purge --keep-keys $S/large --yes")
	require.Contains(j.t, j.idemctl(3, "get $S/large"), "it is marked as pending")
	require.NotContains(j.t, j.idemctl(3, "get $S/large --run-output"), "output of large")
}

func noSpellingStandsForPending(j *job) {
	j.flags, j.args = "--format csv --key {id}", []string{"{id}"}
	j.call("id 001 002", "", 0, "001 002")
	j.write("table.csv", "id\n1\n2\n")
	j.call("id 2", "--on-respelled new", 0, "2")
	const same = "--on-respelled same"
	j.call("", same+" --file table.csv", 0, "")
	j.mark("id 1 2", same+" "+pending, 0)
	for _, id := range []string{"1", "2"} {
		j.behave(id, "exit 1")
	}
	j.call("", same+" --file table.csv", 1, "1 2")
	j.call("", "--file table.csv", 1, "1 2")
	j.behave("1", "")
	j.call("", same+" --file table.csv", 1, "1 2")
	j.call("", same+" --file table.csv", 1, "2")
}

func pendingRunsOnceInAnySpelling(j *job) {
	j.flags, j.args = "--format csv --key {id} --on-respelled same", []string{"{id}"}
	j.write("padded.csv", "id\n007\n")
	j.write("plain.csv", "id\n7\n")
	j.call("", "--file padded.csv", 0, "007")
	require.NotContains(j.t, j.mark("id 007", pending, 0), "respelled")
	j.call("", "--file plain.csv", 0, "7")
	j.call("", "--file padded.csv", 0, "")
	require.Contains(j.t, j.mark("id 7", pending, 0), "1 listed row is also done under a respelled key")
}

func marksKeepToTheirPeriod(j *job) {
	j.flags = "--once-per month --tz UTC"
	if time.Now().UTC().Add(time.Hour).Day() == 1 { // that month may end during the test
		j.flags = "--once-per month --tz Etc/GMT+12"
	}
	require.Contains(j.t, j.mark("a", done, 0), j.scope+"@")
	j.call("a b", "", 0, "b")
	j.mark("b", pending, 0)
	j.call("a b", "", 0, "b")
}

func unfinishedItemsStay(j *job) {
	j.behave("killed", "kill -9 $$")
	j.call("killed", "--on-interrupted rerun", 76, "killed")
	finish := j.hold("running")
	for _, flag := range []string{done, pending} {
		require.Contains(j.t, j.mark("running other", flag, 75), "/running is in progress")
		require.Contains(j.t, j.mark("killed running", flag, 76), "/killed is interrupted")
		j.mark("killed", flag+" --on-interrupted rerun", 76)
	}
	finish()
	j.call("killed running other", "", 76, "other")
}

func interruptedItemsCanBeResolved(j *job) {
	j.flags = "--on-interrupted rerun"
	const list = "-q ls $S/ --state interrupted -o name"
	for _, flag := range []string{done, pending} {
		item := strings.TrimPrefix(flag, "--")
		j.behave(item, "kill -9 $$")
		j.call(item, "", 76, item)
		before := j.get(item)
		j.mark(item, flag+" --dry-run", 76)
		require.Equal(j.t, before.Version, j.get(item).Version)

		require.Contains(j.t, j.mark(item, flag, 76), "--state interrupted")
		require.Equal(j.t, j.scope+"/"+item+"\n", j.idemctl(0, list))
		j.idemctl(0, "resolve --prefix $S/ --retry --reason checked --yes")
		j.behave(item, "")
		j.mark(item, flag, 0)
	}
	j.call("mark-done mark-pending", "", 0, "mark-pending")

	j.behave("unresolved", "kill -9 $$")
	j.call("unresolved", "", 76, "unresolved")
	j.mark("unresolved", pending, 76)
	j.behave("unresolved", "")
	j.call("unresolved", "", 0, "unresolved") // the job's own flag still applies
}

func mistakesMarkNothing(j *job) {
	j.call("old", "", 0, "old")
	j.write("list", "old\nnew\n")
	j.write("broken", "old\nnew\n\x00\n")
	old := j.get("old")
	for _, flag := range []string{done, pending} {
		j.mark("old new", done+" "+pending, 2)
		j.mark("old new", flag+" --limit 5", 2)
		j.mark("old", flag+" --file list", 2)
		require.Contains(j.t, j.mark("old new \x00", flag+" --keep-listed --retention 90d", 2), "nothing was marked")
		j.mark("", flag+" --file broken", 2)
		j.mark("id,v old,1 new,1 old,2,3", flag+" --format csv --key {id}", 2)
		j.fromFile("broken", flag+" --file list", 2)
	}
	require.Contains(j.t, j.mark("old", "--force", 2), pending)
	require.Equal(j.t, old.Version, j.get("old").Version)
	j.call("old new", "", 0, "new")

	j.fromFile("list", pending+" --file list", 0)
	j.write("one", "old\n")
	j.mark("", done+" --file one", 0) // its standard input is /dev/null
	j.mark("old", pending+" --file -", 0)
	j.mark("old", done+" --file -", 0)
	j.call("old new", "", 0, "new")
}

// fromFile calls the job with a file as its standard input.
func (j *job) fromFile(name, flags string, code int) {
	file, err := os.Open(filepath.Join(j.dir, name))
	require.NoError(j.t, err)
	defer func() { require.NoError(j.t, file.Close()) }()
	cmd := j.prepare("", flags)
	cmd.Stdin = file
	j.exits(code, cmd)
}

func dryRunMarksNothing(j *job) {
	previewed := func(list, flag string) (items []string) {
		for line := range strings.Lines(j.mark(list, flag+" -q --dry-run", 0)) {
			words := strings.Fields(line)
			items = append(items, words[len(words)-1])
		}
		return items
	}
	j.call("b a", "", 0, "b a")
	require.Equal(j.t, []string{"z", "c"}, previewed("z a c z", done))
	require.Equal(j.t, []string{"b", "a"}, previewed("b a b", pending))
	require.Empty(j.t, j.mark("c", done+" -q", 0), "only a dry run prints commands")
	j.call("a b c z", "", 0, "z")
}

func listKeepsItsSize(j *job) {
	j.write("list", "a\nb\nc\nd\ne\n")
	j.call("", "--file list --limit 2", 0, "a b")
	j.mark("a", pending, 0)
	j.mark("b c", done, 0)
	stats := j.idemctl(0, "stats --scope $S -o json")
	require.Contains(j.t, stats, `"items":5`)
	require.Contains(j.t, stats, `"not_started":2`)
}
