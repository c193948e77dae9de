package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// newTopicCommands returns the help topics: commands that only have a text.
func newTopicCommands() []*cobra.Command {
	return []*cobra.Command{
		{Use: "exit-codes", Short: "What the exit codes mean", Long: exitCodesText()},
		{Use: "environment", Short: "Environment variables", Long: environmentText},
		{Use: "keys", Short: "Key syntax", Long: keysText},
		{Use: "formatting", Short: "Output formats", Long: formattingText},
	}
}

func exitCodesText() string {
	var b strings.Builder
	b.WriteString("Exit codes:\n\n")
	writeCodes(&b, app.ExitCodes())
	b.WriteString(`
idemctl run exits with the exit code of the command that it runs or replays, with
128+n if signal n killed it, and otherwise with 2 or 6 as above or with

`)
	writeCodes(&b, app.RunExitCodes())
	b.WriteString("\nidemctl each exits with\n\n")
	writeCodes(&b, app.EachExitCodes())
	b.WriteString("\n" + proxyCodes + "\n")
	b.WriteString("\nExit codes are stable across releases.")
	return b.String()
}

// proxyCodes is for the table and for docs/exit-codes.md.
const proxyCodes = `idemctl proxy exits with 0 after SIGINT or SIGTERM if every request completed,
and with 1 if some were aborted.`

func writeCodes(b *strings.Builder, codes []app.ExitCode) {
	for _, c := range codes {
		fmt.Fprintf(b, "  %3d  %s\n", c.Code, c.Meaning)
	}
}

const environmentText = `IDEM_DB            path of the store's file, unless --db is given;
                   idemctl-cluster also accepts a postgres:// or redis:// URL
IDEM_ADDR          address of an admin API, unless --db or --addr is given
IDEM_TOKEN_FILE    file with its bearer token, unless --token-file is given
XDG_STATE_HOME     the default store is $XDG_STATE_HOME/idem/idem.db; without it,
                   ~/.local/state/idem/idem.db
IDEM_COLOR         auto, always or never, unless --color is given
NO_COLOR           not empty: no color
CLICOLOR_FORCE,    not empty and not 0: color, in a pipe too, where the output is
FORCE_COLOR        human-readable
COLUMNS            width of a terminal that does not report its own

A flag overrides a variable.`

const keysText = `A key is written scope/id. The scope names the operation and any tenant: 1 to
128 letters, digits and "._:@-". The id identifies one operation in that scope:
1 to 255 bytes of UTF-8 without control characters. It may contain slashes and
spaces, so quote keys in a shell:

  idemctl get 'charge/order 1042'

A key that begins with a dash comes after --:

  idemctl get -- -scope/id

Human-readable output escapes invisible and bidirectional characters, as in
\u202e. -o json and -o name preserve keys exactly.`

const formattingText = `On a terminal, output has aligned columns, rounded numbers, relative times and
color. In a pipe, it has one tab-separated record per line, exact numbers, RFC
3339 times in UTC, no truncation and no color.

  -o table   the default
  -o wide    more columns
  -o json    one JSON document
  -o jsonl   one JSON object per line
  -o csv     comma-separated values under a header
  -o name    bare keys, for xargs; with -0 they end with a NUL byte

JSON has sizes in bytes and times as RFC 3339 in UTC; absent values are null.
Notes, prompts and errors go to standard error, results to standard output.
--header adds headings in a pipe; --full disables truncation on a terminal.`
