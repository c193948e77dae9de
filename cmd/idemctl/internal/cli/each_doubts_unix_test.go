//go:build unix

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

const (
	eachLine = "-- echo {}"
	eachRow  = "--format csv --key {id} -- echo {id} {to}"
	eachJSON = "--format jsonl --key {id} -- echo {id}"
)

// doubtedJob is a quiet job with its own store, whose list is a file or a pipe.
type doubtedJob struct {
	*testing.T
	dir   string
	piped bool
}

func fromFileAndPipe(t *testing.T, name string, test func(j doubtedJob)) {
	t.Helper()
	for source, piped := range map[string]bool{"file": false, "pipe": true} {
		t.Run(name+"/"+source, func(t *testing.T) { test(doubtedJob{t, t.TempDir(), piped}) })
	}
}

func (j doubtedJob) file(name, text string) string {
	path := filepath.Join(j.dir, name)
	require.NoError(j, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (j doubtedJob) call(list, line string) (code int, stdout, stderr string) {
	source := "-"
	if !j.piped {
		source = j.file("list", list)
	}
	args := []string{"each", "-q", "--scope", "s", "--db", filepath.Join(j.dir, "idem.db"), "--file", source}
	var out, errOut strings.Builder
	code = Run(j.Context(), append(args, strings.Fields(line)...), strings.NewReader(list), &out, &errOut,
		func(string) string { return "" })
	return code, out.String(), errOut.String()
}

// runs returns the output of a call that must succeed in silence.
func (j doubtedJob) runs(list, line string) string {
	j.Helper()
	code, stdout, stderr := j.call(list, line)
	require.Zero(j, code, stderr)
	require.Empty(j, stderr)
	return stdout
}

// rejects returns the error of a call that must run nothing.
func (j doubtedJob) rejects(list, line string) string {
	j.Helper()
	code, stdout, stderr := j.call(list, line)
	require.Equal(j, app.ExitUsage, code, stderr)
	require.Empty(j, stdout)
	return stderr
}

// holds returns the output and the warning of a call that must hold back an item.
func (j doubtedJob) holds(list, line string) (stdout, stderr string) {
	j.Helper()
	code, stdout, stderr := j.call(list, line)
	require.Equal(j, app.ExitFailure, code, stderr)
	require.Contains(j, stderr, "because of a doubt")
	return stdout, stderr
}

// holdsAll returns the warning of a call that must hold back every item that is not done.
func (j doubtedJob) holdsAll(list, line string) string {
	j.Helper()
	stdout, stderr := j.holds(list, line)
	require.Empty(j, stdout)
	return stderr
}

func TestEachRunsNothingFromADoubtAboutTheTable(t *testing.T) {
	t.Parallel()
	const head, tail = "id,to,note\n1,a,\n", "9,z,\n"
	for _, c := range []struct{ kind, list, line string }{
		{"shifted", head + "2,1,200,\n" + tail, eachRow},
		{"quote", head + "2,\"b,\n3,c\",\n" + tail, eachRow},
		{"header", head + "to,id,note\n" + tail, eachRow},
		{"total", head + "Total,5,\n" + tail, eachRow},
		{"same-key", head + "1,a,deposit\n" + tail, eachRow},
		{"same-key", "{\"id\":1,\"a\":1}\n\n{\"id\":1,\"b\":1}\n{\"id\":9}\n", eachJSON},
	} {
		fromFileAndPipe(t, c.kind, func(j doubtedJob) {
			code, stdout, stderr := j.call(c.list, "--as-is encoding "+c.line)
			require.Equal(j, app.ExitUsage, code, stderr)
			require.Regexp(j, "line 3: .*--as-is "+c.kind, stderr)
			if j.piped {
				require.Regexp(j, `\A1( a)?\n\z`, stdout)
			} else {
				require.Empty(j, stdout)
			}
			require.Contains(j, j.rejects(c.list, "--mark-done "+c.line), "--as-is "+c.kind)
			require.Regexp(j, `(?m)^9`, j.runs(c.list, "--as-is "+c.kind+" "+c.line))
		})
	}
}

func TestEachHoldsBackOnlyTheRowOfADoubtfulValue(t *testing.T) {
	t.Parallel()
	const head, tail = "id,to,note\n1,a,\n", "9,z,\n"
	for _, c := range []struct{ kind, list, line string }{
		{"invisible", head + "2\u200b,b,\n" + tail, eachRow},
		{"invisible", "1\n\n\u200e2\n9\n", eachLine},
		{"space", "1\n\n2 \n9\n", eachLine},
		{"space", "{\"id\":1}\n\n{\"id\":\" 2\"}\n{\"id\":9}\n", eachJSON},
		{"formula", head + "=\"007\",b,\n" + tail, eachRow},
		{"cell-error", head + "2,#N/A,\n" + tail, eachRow},
		{"rounded", head + "2,4.91512E+12,\n" + tail, eachRow},
	} {
		fromFileAndPipe(t, c.kind, func(j doubtedJob) {
			require.Contains(j, j.rejects(c.list, "--mark-done "+c.line), "--as-is "+c.kind)
			require.Contains(j, j.rejects(c.list, "--mark-pending "+c.line), "--as-is "+c.kind)
			stdout, _ := j.holds(c.list, "--dry-run "+c.line)
			require.Regexp(j, `\Aecho 1( a)?\necho 9( z)?\n\z`, stdout)
			stdout, _ = j.holds(c.list, "--fail-fast "+c.line)
			require.Regexp(j, `\A1( a)?\n\z`, stdout)
			stdout, stderr := j.holds(c.list, "--max-failures 1 "+c.line)
			require.Regexp(j, `\A9( z)?\n\z`, stdout)
			require.Regexp(j, "line 3: .*--as-is "+c.kind, stderr)
			stdout, _ = j.holds(c.list, "-o json "+c.line)
			require.Regexp(j, `"held_back": ?1\b`, stdout)
			require.Equal(j, 1, strings.Count(j.runs(c.list, "--as-is "+c.kind+" "+c.line), "\n"))
			require.Empty(j, j.runs(c.list, c.line))
		})
	}
}

// overSSH returns the words of a command that begins with a stand-in for ssh, which joins its
// arguments for a shell as ssh does.
func (j doubtedJob) overSSH() string {
	path := filepath.Join(j.dir, "ssh")
	require.NoError(j, os.Symlink("/bin/sh", path))
	return " -- " + path + " " + j.file("host", `exec sh -c "$*"`) + " "
}

func TestEachRunsNoValueAsCode(t *testing.T) {
	t.Parallel()
	fromFileAndPipe(t, "rows", func(j doubtedJob) {
		const list = "id,to\n$1,\"1,20\"\n2,$120.00\n3,\n4,Jose\u0301@例.cn\n"
		line := "--format csv --key {id}" + j.overSSH() + "echo {to} x{print=}"
		stdout, stderr := j.holds(list, line)
		require.Equal(j, "1,20 x{print=}\nJose\u0301@例.cn x{print=}\n", stdout)
		require.Regexp(j, `line 3: "\$120.00" contains "\$".*ssh runs \(also line 4\).*--as-is code`, stderr)
	})
	fromFileAndPipe(t, "null", func(j doubtedJob) {
		line := "-0" + j.overSSH() + "echo {/}"
		stdout, _ := j.holds("a b/c\x00d;echo e\x00", line)
		require.Equal(j, "c\n", stdout)
		require.Equal(j, "d\ne\n", j.runs("d;echo e\x00", "--as-is code "+line))
		require.Empty(j, j.runs("d;echo e\x00", line))
	})
	fromFileAndPipe(t, "second list", func(j doubtedJob) {
		stdout, stderr := j.holds("a b\n", "--file "+j.file("second", "c\na b\n")+j.overSSH()+"echo {2}")
		require.Equal(j, "c\n", stdout)
		require.Regexp(j, "line 2: in --file .*second", stderr)
	})
	fromFileAndPipe(t, "changed input", func(j doubtedJob) {
		line := "--on-change rerun --input " + j.file("input", "1") + j.overSSH() + "echo {}"
		j.runs("a b\n", "--as-is code "+line)
		require.Empty(j, j.runs("a b\n", line))
		j.file("input", "22")
		j.holdsAll("a b\n", line)
	})
	fromFileAndPipe(t, "interrupted", func(j doubtedJob) {
		line := j.overSSH() + "echo {}; exit 137"
		for _, flags := range []string{"--as-is code", ""} {
			code, _, stderr := j.call("a b\n", flags+line)
			require.Equal(j, app.ExitRunInterrupted, code, stderr)
		}
		j.holdsAll("a b\n", "--on-interrupted rerun"+line)
	})
}

func TestEachHasNoDoubtAboutOrdinaryLists(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ list, line, want string }{
		"identical rows":   {"id,to\n1,a,\n 1 , a ,\n", eachRow, "1 a\n"},
		"reordered fields": {"{\"id\":1,\"a\":2}\n{\"a\": 2, \"id\": 1}\n", eachJSON, "1\n"},
		"amount":           {"id,to\n-9.00,'71\n", eachRow, "-9.00 '71\n"},
		"unused error":     {"id,to,x\n1,a,#N/A\n", eachRow, "1 a\n"},
		"total in a list":  {"total\n", eachLine, "total\n"},
		"null":             {"a \x00#N/A\x00", "-0 " + eachLine, "a \n#N/A\n"},
	} {
		fromFileAndPipe(t, name, func(j doubtedJob) { require.Equal(j, c.want, j.runs(c.list, c.line)) })
	}
}

func TestEachAdvisesNothingThatRepeatsWork(t *testing.T) {
	t.Parallel()
	fromFileAndPipe(t, "done key", func(j doubtedJob) {
		j.runs("a \n", "--as-is space "+eachLine)
		require.Equal(j, "b\n", j.runs("a \nb\n", eachLine))
		for _, list := range []string{"a \nc \n", "c \na \n"} {
			require.Regexp(j, "cleaning .* would run it again", j.holdsAll(list, eachLine))
			require.Regexp(j, "cleaning .* would run it again", j.rejects(list, "--mark-done "+eachLine))
		}
		j.runs("a \n", "--mark-pending "+eachLine)
	})
	fromFileAndPipe(t, "done without the character", func(j doubtedJob) {
		j.runs("id,to\n1,a\n", eachRow)
		require.Contains(j, j.holdsAll("id,to\n1,a\n1\u200b,a\n", eachRow), "--as-is invisible would repeat")
	})
	fromFileAndPipe(t, "done later in the call", func(j doubtedJob) {
		stdout, stderr := j.holds("a \na\n", eachLine)
		require.Equal(j, "a\n", stdout)
		require.Contains(j, stderr, "--as-is space would repeat")
	})
	fromFileAndPipe(t, "done row", func(j doubtedJob) {
		const rerun = "--on-change rerun " + eachRow
		j.runs("id,to\n1,#N/A\n2,b\n", "--as-is cell-error "+eachRow)
		require.Empty(j, j.runs("id,to\n1,#N/A\n2,b\n", rerun))
		require.Contains(j, j.holdsAll("id,to\n1,#N/A\n2,#N/A\n", rerun), "line 3")
	})
	fromFileAndPipe(t, "other used values", func(j doubtedJob) {
		j.runs("id,to\n1,a\n", eachRow)
		require.NotContains(j, j.rejects("id,to\n1,a\n1,b\n", "--as-is same-key "+eachRow), "--as-is")
	})
	fromFileAndPipe(t, "leftover encoding", func(j doubtedJob) {
		const list, western = "id,to\nMüller,a\n", "--encoding windows-1252 " + eachRow
		require.Equal(j, "Müller a\n", j.runs("id,to\nM\xfcller,a\n", western))
		require.Contains(j, j.rejects(list, western), "omit --encoding")
		require.Empty(j, j.runs(list, eachRow))
		require.Equal(j, "MÃ¼ller a\n", j.runs(list, "--as-is encoding "+western))
		require.Empty(j, j.runs(list, western))
	})
}

func TestEachDoubtsEveryListOfACombination(t *testing.T) {
	t.Parallel()
	fromFileAndPipe(t, "second", func(j doubtedJob) {
		line := "--file " + j.file("sizes", "S \nM\n") + " " + eachLine
		stdout, stderr := j.holds("red\n", line)
		require.Equal(j, "red M\n", stdout)
		require.Regexp(j, `line 1: in --file .*sizes, the key "S "`, stderr)
		j.runs("red\n", "--as-is space "+line)
		require.Empty(j, j.runs("red\n", line))
		stdout, stderr = j.holds("red\nblue\n", line)
		require.Equal(j, "blue M\n", stdout)
		require.Contains(j, stderr, "would run it again")
	})
}

// The list exceeds what the review holds in memory, and what it looks up one by one.
func TestEachJudgesManySuspectItems(t *testing.T) {
	t.Parallel()
	var list strings.Builder
	for i := range 1100 {
		fmt.Fprintf(&list, "%d%s \n", i, strings.Repeat("x", 8<<10))
	}
	j := doubtedJob{T: t, dir: t.TempDir()}
	code, _, stderr := j.call(list.String()+"last\n", "--mark-done --as-is space "+eachLine)
	require.Zero(t, code, stderr)
	require.Empty(t, j.runs(list.String(), eachLine))
	require.Regexp(t, `line 1: the key "new " .*\(also line 1102\).*line 2 is done.*would repeat`,
		j.rejects("new \n"+list.String()+"last \n", "--mark-done "+eachLine))
	require.Regexp(t, `1,?100 items.*\n.*line 1: .* and more`, j.holdsAll(strings.ReplaceAll(list.String(), "x ", "y "), eachLine))
}
