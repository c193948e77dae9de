package tests

import (
	"cmp"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// plainJobs call send.sh for the item a, with no flags. FLAGS and COMMAND stand for what a test adds.
var plainJobs = map[string]string{
	"run":          "idemctl -q run --scope job --key a FLAGS -- COMMAND a",
	"each, a pipe": "echo a | idemctl -q each --scope job FLAGS -- COMMAND {}",
	"each, a file": "echo a >list; idemctl -q each --scope job --file list FLAGS -- COMMAND {}",
}

func newRetentionJob(t *testing.T) *cronJob {
	t.Helper()
	needs.Page(t)
	t.Parallel()
	return newCronJob(t, "")
}

// on runs a line of plainJobs on the given day, and returns its output and any exit code but 0.
func (j *cronJob) on(day int, line, flags string) string {
	j.advanceTo(day)
	line = strings.NewReplacer("FLAGS", flags, "COMMAND", "./send.sh").Replace(line)
	return j.shell(`cd "$ROOT"; { ` + line + `; } 2>&1 || echo "exit $?"`)
}

func (j *cronJob) runs() int { return len(strings.Fields(j.machine.file(j.t, "log"))) }

// versions returns the version of every record, which changes with each write.
func (j *cronJob) versions() map[idem.Key]uint64 {
	store, err := idem.OpenTransient(j.t.Context(), filepath.Join(j.machine.root, "var/lib/shop/idem.db"), idem.BoltConfig{})
	require.NoError(j.t, err)
	defer func() { require.NoError(j.t, store.Close()) }()
	versions := map[idem.Key]uint64{}
	for rec, err := range store.Scan(j.t.Context(), idem.Query{}) {
		require.NoError(j.t, err)
		versions[rec.Key] = rec.Version
	}
	return versions
}

func TestKeyStaysAfterItsLastCall(t *testing.T) {
	needs.Markdown(t)
	for name, line := range plainJobs {
		for origin, flags := range map[string]string{"new": "", "existing": "--retention 1d"} {
			t.Run(name+"/"+origin, func(t *testing.T) {
				j := newRetentionJob(t)
				j.on(0, line, flags)
				for _, day := range []int{0, 74, 474, 874} {
					j.on(day, line, "")
					require.Equal(t, 1, j.runs(), "day %d", day)
				}
				j.on(874+501, line, "")
				require.Equal(t, 2, j.runs())
			})
		}
	}
}

func TestRejectedRunRenewsItsKey(t *testing.T) {
	needs.Markdown(t)
	j := newRetentionJob(t)
	line := plainJobs["run"]
	j.on(0, line, "")
	require.Contains(t, j.on(400, line+" changed", ""), "different input")
	require.Contains(t, j.on(800, line, ""), "a\n")
	require.Equal(t, 1, j.runs())
}

func TestRenewedKeyEqualsItsEarlierExport(t *testing.T) {
	needs.Markdown(t)
	j := newRetentionJob(t)
	j.on(0, plainJobs["run"], "--retention 1d")
	require.NotContains(t, j.on(0, "idemctl -q export --with-secret old.jsonl", ""), "exit")
	j.on(0, plainJobs["run"], "")
	require.NotContains(t, j.on(0, "idemctl -q import old.jsonl", ""), "exit")
}

// replayingJobs print the stored output of a finished key.
var replayingJobs = map[string]string{
	"run":  plainJobs["run"],
	"each": strings.Replace(plainJobs["each, a pipe"], "FLAGS", "--replay-output FLAGS", 1),
}

func TestLargeOutputStaysAfterItsLastReplay(t *testing.T) {
	needs.Markdown(t)
	for name, line := range replayingJobs {
		for origin, flags := range map[string]string{"new": "", "existing": "--retention 30d"} {
			t.Run(name+"/"+origin, func(t *testing.T) {
				j := newRetentionJob(t)
				j.fault("*) seq 100000")
				first := j.on(0, line, flags)
				for _, day := range []int{29, 58, 87} {
					require.True(t, strings.HasSuffix(j.on(day, line, ""), first), "day %d", day)
				}
				j.advanceTo(88)
				before := j.versions()
				j.on(88, line, "")
				for key, version := range j.versions() {
					if key.Scope == "run.chunk" {
						require.Equal(t, before[key], version, "most calls rewrite no output")
					}
				}
				later := j.on(88+38, line, "")
				require.Contains(t, later, "a part of the recorded output is missing")
				require.Regexp(t, `exit \d+\n$`, later)
				require.Equal(t, flags == "", strings.Contains(later, "1\n2\n3\n"), "the beginning stays in a new record")
				require.Equal(t, 1, j.runs())
			})
		}
	}
}

func TestEveryCallOfRunRenewsItsOutput(t *testing.T) {
	needs.Markdown(t)
	j := newRetentionJob(t)
	line := plainJobs["run"]
	j.fault("*) seq 100000")
	first := j.on(0, line, "")
	require.Empty(t, j.on(29, line, "--silent-replay"))
	require.Contains(t, j.on(58, line+" changed", ""), "different input")
	require.True(t, strings.HasSuffix(j.on(87, line, ""), first))
}

func TestFailureKeepsItsEndAfterItsOutputExpires(t *testing.T) {
	needs.Markdown(t)
	for name, line := range replayingJobs {
		t.Run(name, func(t *testing.T) {
			j := newRetentionJob(t)
			j.fault("*) seq 100000; exit 3")
			j.on(0, line, "--on-failure replay")
			require.Equal(t, 1, strings.Count(j.on(0, line, ""), "\n100000\n"))
			later := j.on(31, line, "")
			require.Contains(t, later, "of output are missing here")
			require.Contains(t, later, "\n100000\n")
		})
	}
}

func TestOldReplayWarnsUnlessSilent(t *testing.T) {
	needs.Markdown(t)
	j := newRetentionJob(t)
	line := plainJobs["run"]
	j.on(0, line, "")
	require.Empty(t, j.on(0, line, "--silent-replay"))
	require.Regexp(t, `^idemctl: job/a did not run, .* \d{4}-\d\d-\d\d: --once-per .* --silent-replay .*\n`, j.on(7, line, ""))
	require.Empty(t, j.on(7, line, "--silent-replay"))
	require.Empty(t, j.on(7, line, "--silent-replay --on-change rerun"))
	require.Empty(t, j.on(7, line, "--silent-replay --retention 3d"))
	require.Empty(t, j.on(9, line, "--silent-replay --retention 3d"))
	require.Equal(t, 1, j.runs())
	j.on(11, line, "--retention 3d")
	require.Equal(t, 2, j.runs())
}

func TestShorterRetention(t *testing.T) {
	needs.Markdown(t)
	run, each := plainJobs["run"], plainJobs["each, a pipe"]
	const extend = "idemctl -q extend job/a --retention 50d --yes >/dev/null"
	first := func(line string) string { return strings.Replace(line, "FLAGS", "--retention 30d", 1) }
	for name, c := range map[string]struct {
		before []string
		line   string
		runs   int
	}{
		"run shortens its default":     {before: []string{run}, line: run, runs: 2},
		"run shortens its retention":   {before: []string{first(run)}, line: run, runs: 2},
		"run shortens its renewal":     {before: []string{first(run), run}, line: run, runs: 2},
		"run keeps an extension":       {before: []string{first(run), extend}, line: run, runs: 1},
		"run keeps it after a renewal": {before: []string{first(run), extend, run}, line: run, runs: 1},
		"each shortens nothing":        {before: []string{each}, line: each, runs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			j := newRetentionJob(t)
			for _, line := range c.before {
				require.NotContains(t, j.on(0, line, ""), "exit")
			}
			j.on(0, c.line, "--retention 1d")
			out := j.on(2, c.line, "--retention 1d")
			require.Equal(t, c.runs, j.runs())
			require.NotContains(t, out, "idemctl: ")
		})
	}
}

func TestTwoQuietYears(t *testing.T) {
	needs.Markdown(t)
	const nights = 2 * 365
	for name, c := range map[string]struct {
		first, line string
		unchanged   bool
	}{
		"unchanged list": {line: plainJobs["each, a file"], unchanged: true},
		"emptied list":   {first: plainJobs["each, a pipe"], line: ": | idemctl -q each --scope job -- COMMAND {}"},
		"run --once-per": {line: "idemctl -q run --key a --once-per day -- true"},
	} {
		t.Run(name, func(t *testing.T) {
			j := newRetentionJob(t)
			j.on(0, cmp.Or(c.first, c.line), "")
			writes := 0
			for day := 1; day <= nights; day++ {
				j.advanceTo(day)
				before := j.versions()
				require.Empty(t, j.on(day, c.line, ""), "day %d", day)
				if !maps.Equal(before, j.versions()) {
					writes++
				}
			}
			if c.unchanged {
				require.Equal(t, 1, j.runs())
				require.LessOrEqual(t, writes, 45, "the item every 75 days, the command every 30, and its mark after 1, 2, 4, ... days")
			}
		})
	}
}
