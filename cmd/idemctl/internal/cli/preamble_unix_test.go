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

const statement = "order,item,amount\nA1,book,5\nA2,lamp,7\n"

func preamble(lines int) string { return strings.Repeat("Note\n", lines) }

// dryRun returns the exit code and the output of a command whose argument FILE holds the text.
func dryRun(t *testing.T, text, line string) (code int, stdout, stderr string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "rows.csv")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	words := strings.Fields(line)
	args := []string{words[0], "--dry-run", "--scope", "s", "--db", filepath.Join(dir, "idem.db")}
	for _, word := range words[1:] {
		args = append(args, strings.ReplaceAll(word, "FILE", file))
	}
	var out, errOut strings.Builder
	code = Run(t.Context(), args, strings.NewReader(""), &out, &errOut, func(string) string { return "" })
	return code, out.String(), errOut.String()
}

func TestEachAndImportFindTheSameHeader(t *testing.T) {
	t.Parallel()
	for _, command := range []struct {
		name, line, twoRows string
		rejection           int
	}{
		{"each", "each -q --format csv --key {order} --file FILE -- echo {item}", "echo book\necho lamp\n", app.ExitUsage},
		{"import", "import FILE -q -o json --column key=order,body=item", `"records":2,`, app.ExitFailure},
	} {
		for _, c := range []struct{ name, text, problem string }{
			{name: "line 20", text: preamble(19) + statement},
			{name: "line 21", text: preamble(20) + statement},
			{name: "line 100", text: preamble(99) + statement},
			{name: "line 101", text: preamble(100) + statement, problem: "below line 100, remove the lines above it"},
			{name: "semicolons", text: preamble(24) + strings.ReplaceAll(statement, ",", ";")},
			{name: "title like the key", text: "Order,,\n" + preamble(24) + statement},
			{name: "short row above", text: "A0\n" + preamble(24) + statement},
			{name: "early row above", text: "A0,pen,1\n" + preamble(24) + statement, problem: "line 1, which looks like a row"},
			{name: "late row above", text: preamble(24) + "A0,pen,1\n" + statement, problem: "line 25, which looks like a row"},
			{name: "another table above", text: "order,amount\nA0,1\n" + statement, problem: "line 1, which looks like a row"},
			{name: "missing column", text: preamble(24) + "order,amount\nA1,5\n", problem: `line 25: there is no column "item"`},
			{name: "repeated header", text: statement + strings.Repeat("\n", 24) + "order,item,amount\n"},
		} {
			t.Run(command.name+"/"+c.name, func(t *testing.T) {
				code, stdout, stderr := dryRun(t, c.text, command.line)
				if c.problem != "" {
					require.Equal(t, command.rejection, code, stderr)
					require.Contains(t, stderr, c.problem)
					return
				}
				require.Zero(t, code, stderr)
				require.Contains(t, stdout, command.twoRows)
				require.Empty(t, stderr)
			})
		}
	}
}

func TestLateLinesDoNotChangeAnAcceptedFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, line, want string }{
		{"Order\n" + preamble(24) + "order;item\n", "each --format csv --key {order} --file FILE -- echo {order}", "echo Note\n"},
		{preamble(24) + statement, "each -I {} --file FILE -- echo {item}", "A2,lamp,7"},
		{preamble(24) + "id\nA1\n", "import FILE -o json", `"records":3,`},
	} {
		code, stdout, stderr := dryRun(t, c.text, c.line)
		require.Zero(t, code, stderr)
		require.Contains(t, stdout, c.want)
	}
}

func TestEachAndImportReportATitleTakenForTheHeader(t *testing.T) {
	t.Parallel()
	const warning, advice = "looks like a header", "is a title, remove the lines above"
	for _, line := range []string{
		"each -q --format csv --key {order} --file FILE -- echo {order}",
		"import FILE -q --column key=order",
	} {
		for _, c := range []struct {
			name, text  string
			second      int // the line that looks like a header
			wrongLength bool
		}{
			{name: "name in the key column", text: "Order,12345,x\n" + statement, second: 2},
			{name: "fuller row", text: "order,,\nitem,order,amount\nbook,A1,5\n", second: 2},
			{name: "row after a gap", text: "order,shop\nA0,x\n,\nitem,order\nbook,A1\n", second: 4},
			{name: "three headers", text: "order,a\nOrder,b\nORDER,c\n", second: 2},
			{name: "control character", text: "order\x1b,a\nOrder,b\n", second: 2},
			{name: "line 100", text: "order,a" + strings.Repeat("\n", 99) + "Order,b\n", second: 100},
			{name: "line 101", text: "order,a" + strings.Repeat("\n", 100) + "Order,b\n", second: 101},
			{name: "short title", text: "order\n" + statement, second: 2, wrongLength: true},
			{name: "long title", text: "a,b,c,order\n\n" + statement, second: 3, wrongLength: true},
			{name: "another order", text: "order,amount\n1,5\namount,order\n7,2\n", second: 3},
			{name: "years as names", text: "order\norder,2025\nA1,5\n", wrongLength: true},
			{name: "name as a value", text: "order,type\nfirst,order\n"},
			{name: "id after a gap", text: "order,type\n\nA1,order\n\na@b,order\n"},
			{name: "row with a number", text: "order,count\norder,2\n"},
			{name: "cell with two lines", text: "order,type\nfirst,\"a\nb\"\nlast,order\n"},
			{name: "joined files", text: "order,type\nfirst,a\n\norder,type\nlast,order\n"},
		} {
			t.Run(strings.Fields(line)[0]+"/"+c.name, func(t *testing.T) {
				code, _, stderr := dryRun(t, c.text, line)
				require.NotContains(t, stderr, "\x1b")
				require.Equal(t, c.wrongLength || c.second > 0, code != 0, stderr)
				if c.wrongLength && c.second == 0 {
					require.Equal(t, 1, strings.Count(stderr, "if line 1 "+advice), stderr)
				}
				if c.second == 0 {
					require.NotContains(t, stderr, warning)
					return
				}
				require.Equal(t, 1, strings.Count(stderr, warning), stderr)
				require.Regexp(t, fmt.Sprintf("^idemctl: .*line %d: the row %s.* line 1\\b", c.second, warning), stderr)
			})
		}
	}
}
