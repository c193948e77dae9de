package tests

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestRecipesThroughBadNights runs every recipe, as printed, through the same faults. The list has the items a, b and c, and the only
// item of the backup is b.
//
// An expectation has one word per call. Its letters are the attempts that the command itself logged, in upper case if they did not
// succeed. "!" means that cron mailed a message from idemctl, "?" that it mailed only an exit code, and "-" that nothing happened.
// The second expectation has the findings of the report after each call, as in findingLetters.
func TestRecipesThroughBadNights(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	recipes := printedRecipes(t)
	type outcome struct{ calls, findings string }
	for name, night := range map[string]struct {
		play func(*cronJob)
		want map[string]outcome
	}{
		"outage": {
			func(j *cronJob) {
				j.fault("*) failed; exit 69")
				j.callOn(0, 1, 2)
				j.fault("")
				j.callOn(3, 4)
			},
			map[string]outcome{
				"backup":  {"B? B? B? b b", "r r r - -"},
				"inbox":   {"ABC! ABC! ABC! abc -", "r k k - -"},
				"dumps":   {"ABC! ABC! ABC! abc abc", "r r r - -"},
				"files":   {"ABC! ABC! ABC! abc -", "r k k - -"},
				"sheet":   {"ABC! ABC! ABC! abc -", "r k k - -"},
				"quota":   {"AB! AB! AC! bc a", "pr kp kpr k -"},
				"migrate": {"A! ! ! ! !", "iu iu iu iu iu"},
			},
		},
		"bad item": {
			func(j *cronJob) {
				j.fault("b) failed; exit 1")
				j.callOn(0, 0, 1, 2, 3)
			},
			map[string]outcome{
				"backup":  {"B? B? B? B? B?", "r r r r r"},
				"inbox":   {"aBc! B! B! ! !", "r r g g g"},
				"dumps":   {"aBc! B! aBc! aBc! aBc!", "r r r r r"},
				"files":   {"aBc! B! B! B! B!", "r r k k k"},
				"sheet":   {"aBc! B! B! B! B!", "r r k k k"},
				"quota":   {"aB! ? Bc! B! !", "pr pr kp gp gp"},
				"migrate": {"aB! ! ! ! !", "iu iu iu iu iu"},
			},
		},
		"overlap": {
			func(j *cronJob) {
				j.fault("b) " + held)
				j.call(overlap(j.line))
				j.callOn(0, 1)
			},
			map[string]outcome{
				"backup":  {"b - b", "- - -"},
				"inbox":   {"abc - -", "- - -"},
				"dumps":   {"abc - abc", "- - -"},
				"files":   {"abc - -", "- - -"},
				"sheet":   {"abc - -", "- - -"},
				"quota":   {"ab - c", "- - -"},
				"migrate": {"abc - -", "- - -"},
			},
		},
		"kill": {
			func(j *cronJob) {
				j.list("b") // find lists files in any order
				j.fault("b) failed; kill -KILL $PPID $$")
				j.callOn(0)
				j.list("b", "c")
				j.fault("")
				j.callOn(0, 1, 32)
			},
			map[string]outcome{
				"backup":  {"B? ! b b", "i i i -"},
				"inbox":   {"B? c! ! !", "i i i i"},
				"dumps":   {"B? bc bc bc", "r - - -"},
				"files":   {"B? c! ! !", "i i i i"},
				"sheet":   {"B? c! ! !", "i i i i"},
				"quota":   {"B! ! c! !", "i i ip ip"},
				"migrate": {"B? ! ! !", "i iu iu iu"},
			},
		},
		"empty list": {
			func(j *cronJob) {
				j.callOn(0)
				j.list()
				j.callOn(1)
				j.list("a", "b", "c")
				j.callOn(1, 2)
			},
			map[string]outcome{
				"backup":  {"b b - b", "- - - -"},
				"inbox":   {"abc - - -", "- - - -"},
				"dumps":   {"abc - abc abc", "- - - -"},
				"files":   {"abc - - -", "- - - -"},
				"sheet":   {"abc - - -", "- - - -"},
				"quota":   {"ab - - c", "- - - -"},
				"migrate": {"abc - - -", "- - - -"},
			},
		},
		"gap": {
			func(j *cronJob) {
				j.callOn(0)
				j.list("a", "b", "c", "d")
				j.callOn(7, 100, 601) // the last gap exceeds the default retention, which shows that records do age here
			},
			map[string]outcome{
				"backup":  {"b b b b", "- - - -"},
				"inbox":   {"abc d - abcd", "- - - -"},
				"dumps":   {"abc abcd abcd abcd", "- - - -"},
				"files":   {"abc d - abcd", "- - - -"},
				"sheet":   {"abc d - abcd", "- - - -"},
				"quota":   {"ab cd - ab", "- - - -"},
				"migrate": {"abc d - -", "- - - -"},
			},
		},
	} {
		for recipe, script := range recipes {
			t.Run(name+"/"+recipe, func(t *testing.T) {
				t.Parallel()
				j := newCronJob(t, script)
				j.ordered = recipe == "migrate"
				night.play(j)
				require.Equal(t, night.want[recipe], outcome{strings.Join(j.calls, " "), strings.Join(j.findings, " ")})
			})
		}
	}
}

// findingLetters abbreviates the findings that bad nights cause. Any other finding keeps its name.
var findingLetters = strings.NewReplacer(
	"note retryable", "r", "note given-up", "g", "note failed-period", "p", "note unfinished-batches", "u",
	"problem interrupted", "i", "problem keeps-failing", "k",
)

func TestRecipesThroughGoodNights(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	for recipe, script := range printedRecipes(t) {
		t.Run(recipe, func(t *testing.T) {
			t.Parallel()
			j := newCronJob(t, script)
			for day := range 30 {
				j.callOn(day)
				require.Regexp(t, `^([abc]+|-)$`, j.calls[day])
				require.Equal(t, "-", j.findings[day], "day %d", day)
				j.advanceTo(day + 1)
				report := j.shell("idemctl report")
				require.Contains(t, report, "Nothing needs attention", "after day %d", day)
				require.LessOrEqual(t, strings.Count(report, "\n"), 12, report)
			}
		})
	}
}

// printedRecipes returns the scripts of docs/recipes.md, and one for each other recurring job of docs/jobs.md.
func printedRecipes(t *testing.T) map[string]string {
	t.Helper()
	unit := fromGuide(t, "recipes.md", "ExecStart=", "\n")
	cronFlags := fromGuide(t, "recipes.md", "* * *` and add `", "`")
	each := func(before, after string) string {
		return "idemctl -q each --scope job " + fromGuide(t, "jobs.md", before, after)
	}
	return map[string]string{
		"backup":  strings.Replace(unit, " -- ", " "+cronFlags+" -- ", 1),
		"inbox":   printedScript(t, "inbox.sh"),
		"dumps":   printedScript(t, "dumps.sh"),
		"files":   "find inbox -type f | " + each("To also redo files that change, add `", "`") + " -- ./upload.sh {}",
		"sheet":   each("customers.csv\nidemctl each --scope welcome ", " -- ") + " -- ./send.sh {email}",
		"quota":   printedScript(t, "quota.sh"),
		"migrate": printedScript(t, "migrate.sh"),
	}
}

// A cronJob is a recipe on a machine whose date, list and faults the test controls.
type cronJob struct {
	t        *testing.T
	machine  *installed
	line     string        // of the crontab
	ordered  bool          // the recipe promises the order of its items
	toNoon   time.Duration // the zone's offset on day 0, so that no day ends during the test
	day      int
	calls    []string // in the notation of TestRecipesThroughBadNights
	findings []string // likewise
}

// newCronJob installs a script. Its periods follow the machine's zone, whose date the test controls.
func newCronJob(t *testing.T, script string) *cronJob {
	t.Helper()
	i := install(t)
	i.write(t, "job.sh", i.paths.Replace(script))
	i.write(t, "usr/local/bin/tar", "#!/bin/sh\nexec ./send.sh b\n")
	for _, dir := range []string{"dumps", "var/lib/backup"} {
		require.NoError(t, os.Mkdir(filepath.Join(i.root, dir), 0o700))
	}
	j := &cronJob{t: t, machine: i, line: cronLine(t, "job.sh release"), toNoon: time.Duration(12-time.Now().UTC().Hour()) * time.Hour}
	j.list("a", "b", "c")
	j.fault("")
	return j
}

// list replaces the list, in the form that each recipe reads.
func (j *cronJob) list(items ...string) {
	for _, dir := range []string{"inbox", "release/migrations"} {
		dir = filepath.Join(j.machine.root, dir)
		require.NoError(j.t, os.RemoveAll(dir))
		require.NoError(j.t, os.MkdirAll(dir, 0o700))
	}
	sheet := "id,name,email\n"
	for _, item := range items {
		sheet += fmt.Sprintf("%[1]s,%[1]s,%[1]s\n", item)
		j.machine.write(j.t, "inbox/"+item, item)
		j.machine.write(j.t, "release/migrations/"+item+".sh", "set -e\n"+`exec "$ROOT/send.sh" `+item)
	}
	j.machine.write(j.t, "customers.csv", sheet)
	j.machine.write(j.t, "databases.txt", strings.Join(items, "\n"))
}

// fault installs the recipes' commands. Before they succeed, they match their item against a branch of the shell's case statement.
func (j *cronJob) fault(branch string) {
	for _, name := range []string{"upload.sh", "dump.sh", "send.sh"} {
		j.machine.write(j.t, name, `#!/bin/sh
			item=${1##*/}
			failed() { echo $item | tr a-z A-Z >>"$ROOT/log"; }
			case $item in `+branch+`
			esac
			echo $item | tee -a "$ROOT/log"`)
	}
}

// callOn calls the recipe once on each of the days.
func (j *cronJob) callOn(days ...int) {
	for _, day := range days {
		j.advanceTo(day)
		j.call(j.line)
	}
}

func (j *cronJob) advanceTo(day int) {
	if day > j.day {
		j.ageRecords(time.Duration(day-j.day) * 24 * time.Hour)
		j.day = day
	}
}

// shell runs a line as cron does, and returns its output. The date comes from a time zone that is j.day days ahead.
func (j *cronJob) shell(line string) string {
	j.machine.write(j.t, "zones/Nights", fixedZoneFile(j.toNoon+time.Duration(j.day)*24*time.Hour))
	return j.machine.cron(j.t)(`export ZONEINFO="$ROOT/zones" TZ=Nights PATH="$ROOT/usr/local/bin:$PATH"; ` + line)
}

// report returns the word for the report's findings.
func (j *cronJob) report() string {
	found := findingsIn(j.t, j.shell("idemctl -q report -o json"))
	for i, finding := range found {
		found[i] = findingLetters.Replace(finding)
	}
	slices.Sort(found)
	return cmp.Or(strings.Join(found, ""), "-")
}

// call runs a line and then the report, and adds their words to j.calls and j.findings.
func (j *cronJob) call(line string) {
	j.machine.write(j.t, "log", "")
	mail := j.shell(line)
	j.t.Logf("mail on day %d: %s", j.day, mail)

	attempts := strings.Fields(j.machine.file(j.t, "log"))
	if !j.ordered {
		slices.SortFunc(attempts, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	}
	word := strings.Join(attempts, "")
	switch {
	case strings.Contains(mail, "idemctl: "):
		word += "!"
	case mail != "":
		word += "?"
	case word == "":
		word = "-"
	}
	j.calls = append(j.calls, word)
	j.findings = append(j.findings, j.report())
}

// ageRecords moves every record into the past, because a test cannot set the clock of idemctl.
func (j *cronJob) ageRecords(by time.Duration) {
	ctx := j.t.Context()
	store, err := idem.OpenTransient(ctx, filepath.Join(j.machine.root, "var/lib/shop/idem.db"), idem.BoltConfig{})
	require.NoError(j.t, err)
	defer func() { require.NoError(j.t, store.Close()) }()
	for rec, err := range store.Scan(ctx, idem.Query{}) {
		require.NoError(j.t, err)
		times := []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt, &rec.LeaseUntil, &rec.ExpiresAt}
		if rec.Failures != nil {
			h := *rec.Failures
			rec.Failures, times = &h, append(times, &h.Since, &h.LastAt, &h.RetryAt)
		}
		for _, at := range times {
			if !at.IsZero() {
				*at = at.Add(-by)
			}
		}
		var list worklist.Stored
		if rec.Kind == kind.EachCommand && json.Unmarshal(rec.Value, &list) == nil && !list.DoneUntil.IsZero() {
			list.DoneUntil = list.DoneUntil.Add(-by) // it repeats the expiry of an item
			rec.Value, err = json.Marshal(list)
			require.NoError(j.t, err)
		}
		_, err = store.Swap(ctx, rec.Version, rec)
		require.NoError(j.t, err)
	}
}

// fixedZoneFile returns a zone file (RFC 8536) with no transitions and one type.
func fixedZoneFile(offset time.Duration) string {
	const name = "DAY\x00"
	file := []byte("TZif" + strings.Repeat("\x00", 16+4*4)) // version 1, reserved bytes and four counts of zero
	file = binary.BigEndian.AppendUint32(file, 1)
	file = binary.BigEndian.AppendUint32(file, uint32(len(name)))
	file = binary.BigEndian.AppendUint32(file, uint32(offset/time.Second))
	return string(file) + "\x00\x00" + name
}
