package report

import (
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// diagnoseExpiringData reports the rows and states whose five years are about to end. Each
// command names a scope, because other scopes may be meant to expire. It covers the whole scope,
// because the next oldest row would otherwise bring the note back.
func diagnoseExpiringData(a *app.App, f *findings, s *statistics) {
	scopes := s.Attention.ExpiringData
	if scopes.Count == 0 {
		return
	}
	var named, commands []string
	for _, d := range scopes.First {
		named = append(named, fmt.Sprintf("%s (%s, the first %s)",
			render.Printable(d.Scope), human.Plural(int(d.Records), "record"), human.Relative(d.ExpiresAt, s.now())))
		commands = append(commands, a.Hint(fmt.Sprintf("extend %s --kind %s,%s --retention %dd",
			app.FlagHint("--scope", d.Scope), kind.Table, kind.FSM, idem.MaxRetention/(24*time.Hour))))
	}
	fix := "Extend each scope whose data is still needed. Unique entries are extended with their rows."
	if scopes.Count > int64(len(commands)) {
		fix += " Then run doctor again for the remaining scopes."
	}
	seen := fmt.Sprintf("Table rows or state machines expire within %d days: %s", summary.ExpiryNoticeDays, firstFew(named, scopes.Count))
	f.add(severityNote, "expiring-data", seen, advice{
		why: "They were stored for five years, which was the default of earlier releases. " +
			"A row is then gone and can be inserted again, and a state machine can start again.",
		fix: fix, commands: commands,
	})
}
