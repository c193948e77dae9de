package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// newcomer calls idemctl with a separate default store.
type newcomer struct {
	t   *testing.T
	env map[string]string
}

func newNewcomer(t *testing.T) newcomer {
	return newcomer{t, map[string]string{"IDEM_DB": filepath.Join(t.TempDir(), "idem.db")}}
}

// call checks the exit code, and returns standard output and error together.
func (n newcomer) call(code int, in io.Reader, args ...string) string {
	n.t.Helper()
	var out, errOut bytes.Buffer
	got := Run(n.t.Context(), args, in, &out, &errOut, func(name string) string { return n.env[name] })
	require.Equal(n.t, code, got, errOut.String())
	return out.String() + errOut.String()
}

func (n newcomer) types(code int, line string) string {
	n.t.Helper()
	return n.call(code, strings.NewReader(""), strings.Fields(line)...)
}

func TestGuessesGetAHint(t *testing.T) {
	t.Parallel()
	for line, hint := range map[string]string{
		"inspect":                           "Try: idemctl get\n",
		"show mail/1":                       "Try: idemctl get\n",
		"prune":                             "Try: idemctl purge\n",
		"gc":                                "Try: idemctl purge\n",
		"clean":                             "Try: idemctl purge\n",
		"expire":                            "Try: idemctl purge\n",
		"forget":                            "Try: idemctl purge\n",
		"status":                            "Try: idemctl report\n",
		"logs":                              "Try: idemctl get --run-output KEY\n",
		"vacuum":                            "Try: idemctl compact\n",
		"fsck":                              "Try: idemctl check\n",
		"merge a.db b.db":                   `Try: idemctl import; see "Merge two stores"`,
		"web":                               "Try: idemctl ui\n",
		"exec":                              "Try: idemctl run\n",
		"once":                              "Try: idemctl run\n",
		"dump":                              "Try: idemctl export\n",
		"unlock":                            "Try: idemctl resolve\n",
		"mark-done":                         "Try: idemctl run --mark-done, or idemctl each --mark-done ",
		"run --key a --dry-run -- true":     "Try: idemctl get SCOPE/ID, ",
		"ls --failed":                       "Try: --state failed,retryable\n",
		"export --format csv":               "Try: idemctl ls -o csv ",
		"help prune":                        "Try: idemctl help purge\n",
		"rm mail/1 --dry-run":               "unknown command \"rm\"\nTry: idemctl purge\n",
		"token isue --ttl 1m":               "Try: idemctl token issue\n",
		"run --key a --ttl 5s -- true":      "Try: --retention ",
		"ls --ttl 5s":                       "Try: idemctl ls --help\n",
		"ls --json":                         "Try: -o json\n",
		"tail --json":                       "Try: -o jsonl\n",
		"run --json":                        "Try: idemctl run --help\n",
		"ls --status=failed":                "Try: --state ",
		"purge --before 2026-01-01":         "Try: --older-than ",
		"ls --expired":                      "Try: --state expired\n",
		"purge mail/":                       "Try: --prefix mail/ ",
		"extend mail/ --retention 1d --yes": "Try: --prefix mail/ ",
		"resolve mail/ --retry --reason r":  "Try: --prefix mail/ ",
		"get mail/":                         "Try: idemctl ls --prefix mail/\n",
		"get backup":                        "Try: idemctl ls --id backup\n",
		"purge backup --db jobs.db":         "Try: idemctl --db jobs.db ls --id backup\n",
		"purge /":                           "Try: idemctl help keys\n",
		"report --format html":              "Try: idemctl report --html FILE\n",
		"report -o html":                    "Try: idemctl report --html FILE\n",
		"ls --since today":                  "12h or 30d, or a date, such as 2026-11-30 or 2026-11-30T14:05:00Z\n",
	} {
		t.Run(line, func(t *testing.T) {
			require.Contains(t, newNewcomer(t).types(app.ExitUsage, line), hint)
		})
	}
}

func TestLsOfAStorePointsToTheFlag(t *testing.T) {
	t.Parallel()
	n := newNewcomer(t)
	require.Contains(t, n.types(app.ExitFailure, "ls jobs.db"), "idemctl ls --db jobs.db\n")
	n.call(app.ExitOK, strings.NewReader("a\n"), "import", "-", "--scope", "mail")
	require.Contains(t, n.types(app.ExitOK, "ls jobs.db"), "idemctl ls --db jobs.db\n")
	require.NotContains(t, n.types(app.ExitOK, "ls jobs"), "ls --db")
}

func TestPrefixWithoutAScopeGetsAHint(t *testing.T) {
	t.Parallel()
	n := newNewcomer(t)
	n.call(app.ExitOK, strings.NewReader("backup-1\n"), "import", "-", "--scope", "run")
	for _, command := range []string{"purge --yes", "purge --dry-run", "extend --retention 90d --yes"} {
		require.Contains(t, n.types(app.ExitOK, command+" --prefix backup-"), "A prefix begins with the scope, as in --prefix run/backup-\n", command)
		require.NotContains(t, n.types(app.ExitOK, command+" --prefix run/dump-"), "A prefix", command)
		require.NotContains(t, n.types(app.ExitOK, command+" --scope mail"), "A prefix", command)
		require.Contains(t, n.types(app.ExitOK, command+" --scope mail --prefix ada"), "as in --prefix mail/ada\n", command)
		for _, other := range []string{"--older-than 30d", "--state failed", "--kind http"} {
			require.NotContains(t, n.types(app.ExitOK, command+" --prefix run "+other), "A prefix", command, other)
		}
	}
}

func TestLsKeepsTheExpiryThatItSelectsBy(t *testing.T) {
	t.Parallel()
	for length, isWhole := range map[int]bool{53: true, 64: false, 100: false} {
		n, id := newNewcomer(t), strings.Repeat("k", length)
		n.call(app.ExitOK, strings.NewReader(id), "import", "-", "--scope", "mail", "--retention", "30d")
		n.env["IDEM_FORCE_TTY"] = "80"
		require.NotContains(t, n.types(app.ExitOK, "ls"), "EXPIRES", length)
		table := n.types(app.ExitOK, "ls --expires-within 60d")
		require.Contains(t, table, "EXPIRES", length)
		require.Equal(t, isWhole, strings.Contains(table, id), table)
	}
}

func TestRejectedWorkbookGetsAdviceOnce(t *testing.T) {
	t.Parallel()
	rest := strings.Repeat("\x14\x00\xff\xff\n", 30)
	inputs := []struct {
		name, data string
		isWorkbook bool
	}{
		{"zip.csv", "PK\x03\x04" + rest, true},
		{"ole.csv", "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + rest, true},
		{"other.xlsx", "PK" + rest, false},
		{"later.xlsx", "\nPK\x03\x04" + rest, false},
	}
	for line, code := range map[string]int{
		"each --scope s --dry-run --file FILE -- true":                                app.ExitUsage,
		"each --scope s --dry-run --file FILE --format csv --key {id} -- true {id}":   app.ExitUsage,
		"each --scope s --dry-run --file FILE --format jsonl --key {id} -- true {id}": app.ExitUsage,
		"import FILE":           app.ExitFailure,
		"import FILE --scope s": app.ExitFailure,
		"import FILE --scope s --encoding gb18030": app.ExitFailure,
	} {
		for _, input := range inputs {
			t.Run(line+" "+input.name, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), input.name)
				require.NoError(t, os.WriteFile(path, []byte(input.data), 0o600))
				for _, name := range []string{path, "-"} {
					args := strings.Fields(line)
					args[slices.Index(args, "FILE")] = name
					out := newNewcomer(t).call(code, iotest.OneByteReader(strings.NewReader(input.data)), args...)
					if input.isWorkbook {
						require.Contains(t, out, "save it as CSV")
						require.NotRegexp(t, `(?s)as CSV.*as CSV|pass -0|--encoding`, out)
					} else {
						require.NotContains(t, out, "save it as CSV")
					}
				}
			})
		}
	}
}
