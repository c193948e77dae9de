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

func TestEachRunsNothingFromADoubt(t *testing.T) {
	t.Parallel()
	const head, tail = "id,to,note\n1,a,\n", "9,z,\n"
	for _, c := range []struct{ kind, list, line string }{
		{"shifted", head + "2,1,200,\n" + tail, eachRow},
		{"quote", head + "2,\"b,\n3,c\",\n" + tail, eachRow},
		{"header", head + "to,id,note\n" + tail, eachRow},
		{"total", head + "Total,5,\n" + tail, eachRow},
		{"same-key", head + "1,a,deposit\n" + tail, eachRow},
		{"same-key", "{\"id\":1,\"a\":1}\n\n{\"id\":1,\"b\":1}\n{\"id\":9}\n", eachJSON},
		{"invisible", head + "2\u200b,b,\n" + tail, eachRow},
		{"invisible", "1\n\n\u200e2\n9\n", eachLine},
		{"space", "1\n\n2 \n9\n", eachLine},
		{"space", "{\"id\":1}\n\n{\"id\":\" 2\"}\n{\"id\":9}\n", eachJSON},
		{"formula", head + "=\"007\",b,\n" + tail, eachRow},
		{"cell-error", head + "2,#N/A,\n" + tail, eachRow},
		{"rounded", head + "2,4.91512E+12,\n" + tail, eachRow},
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
			require.Regexp(j, "cleaning .* would run it again", j.rejects(list, eachLine))
		}
		j.runs("a \n", "--mark-pending "+eachLine)
	})
	fromFileAndPipe(t, "done without the character", func(j doubtedJob) {
		j.runs("id,to\n1,a\n", eachRow)
		require.Contains(j, j.rejects("id,to\n1,a\n1\u200b,a\n", eachRow), "--as-is invisible would repeat")
	})
	fromFileAndPipe(t, "done row", func(j doubtedJob) {
		const rerun = "--on-change rerun " + eachRow
		j.runs("id,to\n1,#N/A\n2,b\n", "--as-is cell-error "+eachRow)
		require.Empty(j, j.runs("id,to\n1,#N/A\n2,b\n", rerun))
		require.Contains(j, j.rejects("id,to\n1,#N/A\n2,#N/A\n", rerun), "line 3")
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
		require.Regexp(j, `line 1: in --file .*sizes, the key "S "`, j.rejects("red\n", line))
		j.runs("red\n", "--as-is space "+line)
		require.Empty(j, j.runs("red\n", line))
		require.Contains(j, j.rejects("red\nblue\n", line), "would run it again")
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
		j.rejects("new \n"+list.String()+"last \n", eachLine))
}
