package runonce

import (
	"fmt"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

const eachText = `Runs a command once per item of a list. Calling it again skips completed items,
retries failed ones and reports interrupted ones.

Items are the lines of standard input or --file. The item replaces {} in the
arguments, or is appended if there is none; it is never split or given to a
shell as code. Its key is SCOPE/ITEM, so the list may grow or be reordered, and
concurrent calls share the work.

An item's output is printed when the item ends, and stored for idemctl get. With
-o json, it goes to standard error and the summary to standard output.

The first Ctrl-C or SIGTERM lets the running items finish and starts no more.
The second stops them, which leaves them interrupted.

--lock-timeout defaults to 30s.

Exit codes:`

func eachHelp() string {
	text := eachText
	for _, c := range app.EachExitCodes() {
		text += fmt.Sprintf("\n  %-4d %s", c.Code, c.Meaning)
	}
	return text
}
