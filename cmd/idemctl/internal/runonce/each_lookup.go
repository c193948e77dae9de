package runonce

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/private"
)

const defaultEachRetention = 30 * 24 * time.Hour

// skipFlags specify which earlier work still counts.
type skipFlags struct{ acceptCommand bool }

func (f *eachFlags) registerSkip(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.acceptCommand, "accept-command", false, "continue the scope with a changed command; completed items stay completed")
	flags.Var(app.NewDurationFlag(&f.retention, defaultEachRetention), "retention", "how long to remember an item after it ran")
	flags.Lookup("retention").DefValue = "30d"
}

// finder is the state of a batch's search for earlier work.
type finder struct {
	skipped int // by reading their records
	done    *doneIndex

	rememberCommand func() error // nil unless admitCommand has postponed that
}

// itemClaim is what the guard needs to know about an item.
type itemClaim struct {
	input idem.Parts
	rules private.Rules
	rerun bool // if the input has changed
}

// claimOf returns the claim of an item. An error makes the item fail.
func (b *batch) claimOf(it item) (itemClaim, error) {
	return itemClaim{input: argvInput(b.list.command.expand(it, 0)), rules: private.Rules{
		// checkCommand has accepted the command, so it may continue what another one left unfinished.
		Supersedes: func(rec idem.Record, _ bool) bool {
			return rec.State == idem.Processing || rec.State == idem.Interrupted
		},
		Admit: b.admitItem,
	}}, nil
}

// refused is the outcome of an item whose claim the guard refused with err and the given record.
func (b *batch) refused(_ item, rec *idem.Record, err error) itemOutcome {
	if errors.Is(err, idem.ErrInProgress) {
		return itemOutcome{status: itemElsewhere}
	}
	if answersCommands(rec) && !rec.Resume {
		return b.found(rec)
	}
	b.stop(err)
	return itemOutcome{}
}

// lookUp reads an item's record without the guard, so that skipping it decodes no result and writes nothing.
func (b *batch) lookUp(it item) (itemOutcome, error) {
	key := b.key(it)
	if b.store == nil {
		return itemOutcome{}, nil
	}
	if expires, ok := b.done.expiry(key.ID); ok {
		return itemOutcome{status: itemSkipped, expires: expires}, nil
	}
	rec, err := b.store.Get(b.starting, key)
	switch {
	case errors.Is(err, idem.ErrNotFound):
		return itemOutcome{}, nil
	case errors.Is(err, idem.ErrCorrupt):
		return itemOutcome{status: itemFailed, reason: fmt.Sprintf("%v: see %s", err, b.app.Hint("check"))}, nil
	case err != nil:
		return itemOutcome{}, err
	case !answersCommands(&rec):
		return itemOutcome{}, app.Fail(app.ExitRunFailure, "another --scope", "%s is not the record of a command", key)
	}
	o := b.found(&rec)
	if o.status == itemSkipped {
		if b.skipped++; b.skipped == indexAfter {
			b.done = scanDone(b.starting, b.store, b.flags.scope)
		}
	}
	if o.status == itemInterrupted && (!b.flags.dryRun || b.flags.onInterrupted == rerunInterrupted) {
		return itemOutcome{}, nil // the guard decides: the owner may have finished since the read
	}
	return o, nil
}

// found is what an existing record means for its item.
func (b *batch) found(rec *idem.Record) itemOutcome {
	switch {
	case rec.State == idem.Completed:
		return itemOutcome{status: itemSkipped, expires: rec.ExpiresAt}
	case rec.State == idem.Failed:
		return itemOutcome{status: itemFailed, reason: rec.Error + " (recorded as permanent)", expires: rec.ExpiresAt}
	case rec.Resume:
		return itemOutcome{status: itemPending}
	case idem.Running(b.store, *rec):
		return itemOutcome{status: itemElsewhere}
	}
	return itemOutcome{status: itemInterrupted, reason: cmp.Or(rec.Error, "its process died or stalled"), expires: rec.ExpiresAt}
}
