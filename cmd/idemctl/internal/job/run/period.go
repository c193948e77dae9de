package run

import (
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/human"
)

// periodTurn returns the rule by which the call waits for the run of another period, or nil without
// a calendar period. The guard may then change r.Key to that of another zone.
func (r *onceRun) periodTurn() *rules.Turn {
	t := &r.flags.period
	if !t.Calendar() {
		return nil
	}
	t.Job, t.Limited, t.Marks = r.flags.key, r.flags.WaitSet, r.flags.markDone
	t.Adopted = func(id string) { r.Key.ID = id }
	t.Waiting = func(key string, left time.Duration) {
		r.App.Note("idemctl: %s is in progress: waiting up to %s for it to finish", render.Printable(key), human.Age(left))
	}
	return t
}

// periodic reports whether --once-per has added a period to the key.
func (r *onceRun) periodic() bool { return period.InKey(r.Key.Scope, r.Key.ID) }

func (r *onceRun) periodEnded() bool { return r.flags.period.Ended() }
