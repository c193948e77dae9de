package records

import (
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// GivenUpHelp prints the two ways out for a key that was given up.
func GivenUpHelp(a *app.App, e *Entry, now time.Time) {
	mark := fmt.Sprintf("run %s %s --mark-done --force --retention %s -- COMMAND",
		app.FlagHint("--scope", e.Key.Scope), app.FlagHint("--key", e.Key.ID), retentionCovering(e.ValidUntil().Sub(now)))
	a.Note(`Later calls replay this failure. To let the next call retry the command:
  %s
If the work was done by hand, record that instead with --mark-done, which runs nothing.
For an item of each, repeat the job's own call as each --mark-done, with only that item in its list.
For a key of run, pass the job's exact COMMAND, and its --input and --env flags:
  %s`, a.KeyHint("purge", e.Key, ""), a.Hint(mark))
}

// FailedCallHelp prints how to retry the permanent failure of a program or a service.
func FailedCallHelp(a *app.App, key idem.Key) {
	a.Note(`Later calls replay this failure.
%s
If that is safe and the cause is gone, let the next call retry:
  %s`, shown.StartsOver, a.KeyHint("purge", key, ""))
}

// retentionCovering rounds a record's remaining life up to a value of --retention.
func retentionCovering(life time.Duration) string {
	const day = 24 * time.Hour
	unit, symbol := time.Minute, "m"
	switch {
	case life > 2*day:
		unit, symbol = day, "d"
	case life > 2*time.Hour:
		unit, symbol = time.Hour, "h"
	}
	life = min(max(life, unit), idem.MaxRetention)
	return fmt.Sprintf("%d%s", (life+unit-1)/unit, symbol)
}
