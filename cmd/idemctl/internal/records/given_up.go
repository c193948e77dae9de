package records

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// GivenUpHelp prints the two ways out for a key that was given up.
// It prints no command for the mark: a mark by run would make each skip the item's next change.
func GivenUpHelp(a *app.App, key idem.Key) {
	a.Note(`Later calls replay this failure. To let the next call retry the command:
  %s
If the work was done by hand, repeat the job's own call with --mark-done, which runs nothing.
For run, add --force too. For each, put only this item in the list.`, a.KeyHint("purge", key, ""))
}

// FailedCallHelp prints how to retry the permanent failure of a program or a service.
func FailedCallHelp(a *app.App, key idem.Key) {
	a.Note(`Later calls replay this failure.
%s
If that is safe and the cause is gone, let the next call retry:
  %s`, shown.StartsOver, a.KeyHint("purge", key, ""))
}
