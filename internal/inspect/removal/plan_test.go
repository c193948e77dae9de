package removal_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/removal"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func TestAssumeUnusedDeletesOnlyKeysWhoseLastUseIsUnknown(t *testing.T) {
	const day = 24 * time.Hour
	now, lifetime := time.Now(), expiry.Lifetime(expiry.JobRetention, true)
	written, yesterday := now.Add(-60*day), now.Add(-day)
	stores := map[string]*idem.BoltInfo{"a large file": {ID: "file", Records: 5000}, "a server": {}}
	for name, c := range map[string]struct {
		change func(*shown.Found)
		want   removal.Reason
	}{
		"its last use is unknown":    {func(*shown.Found) {}, removal.None},
		"replayed before the cutoff": {func(f *shown.Found) { f.LastReplayAt = now.Add(-8 * day) }, removal.None},
		"replayed":                   {func(f *shown.Found) { f.LastReplayAt = yesterday }, removal.Used},
		"renewed":                    {func(f *shown.Found) { f.ExpiresAt = yesterday.Add(lifetime) }, removal.Used},
		"its input was rejected":     {func(f *shown.Found) { f.Mismatches = 1 }, removal.Used},
		"in a back-off": {func(f *shown.Found) {
			f.Failures = &idem.FailureHistory{Count: 30, RetryAt: now.Add(day)}
		}, removal.Used},
		"in the current period": {func(f *shown.Found) { f.Key.ID += fmt.Sprintf("@year-%d@UTC", now.UTC().Year()) }, removal.Used},
		"maybe of this boot":    {func(f *shown.Found) { f.Key.ID += "@boot-0" }, removal.Used},
		"interrupted": {func(f *shown.Found) {
			f.Record.State, f.State = idem.Interrupted, string(shown.Interrupted)
		}, removal.Unfinished},
		"running": {func(f *shown.Found) {
			f.Record.State, f.State = idem.Processing, string(shown.Processing)
		}, removal.Running},
	} {
		for store, info := range stores {
			t.Run(name+" in "+store, func(t *testing.T) {
				f := shown.Found{State: idem.Completed.String(), Record: idem.Record{
					Key: idem.Key{Scope: "reading", ID: "1"}, Kind: kind.Func, State: idem.Completed,
					CreatedAt: written, StartedAt: written, UpdatedAt: written, ExpiresAt: written.Add(lifetime),
				}}
				c.change(&f)
				plan := removal.Plan{Uses: removal.UsesAfter(now.Add(-7*day), now, info, false)}
				assert.NotEqual(t, removal.None, plan.Spares(&f), "sparing is the default")
				assert.Equal(t, c.want == removal.None, plan.UseUnknown(&f), "the flag is named only if it helps")
				plan.AssumeUnused = true
				assert.Equal(t, c.want, plan.Spares(&f))
			})
		}
	}
}
