package records

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/result"
)

// ValidUntil is when the key becomes new again.
func (e *Entry) ValidUntil() time.Time { return shown.ValidUntil(&e.Record) }

// nextCallText states what the next call does, and until when. It is "" for data such as a table row, which has no calls.
func nextCallText(e *Entry, pr app.Printer, now time.Time) string {
	action := e.Action()
	does, until, after := shown.ActionWords(action), pr.Moment(e.ValidUntil(), now), shown.ActionWords(idem.ActionRun)
	command, _ := result.OfCommand(&e.Record) // zero for any other kind
	switch builtin := e.BuiltinKind(); {
	case !kind.IsKey(builtin) || kind.Unlisted(builtin):
		return e.NextCall()
	case action == idem.ActionWait:
		return does + ", until the attempt ends or its lease expires"
	case action == idem.ActionRun, action == idem.ActionRerun:
		return shown.NextCall(&e.Record, does) + resolve.StillRunning(&e.Record)
	case action == idem.ActionReconcile && command.AwaitsFlush != nil:
		return shown.NextCall(&e.Record, "completes it after a flush, or finds it interrupted if its files may be lost")
	case action == idem.ActionReplay && command.InputChanged:
		does = "fails for the changed input, unless it has --on-change rerun or accept,"
	case e.Rejected():
		does = "is rejected for a changed input, as the job's last call was, and otherwise " + does
	case action == idem.ActionReplay && e.ValueOmitted > 0:
		does = "reports " + shown.WithoutResult + ","
	}
	if shown.Periodic(&e.Record) {
		return periodText(e, does, pr)
	}
	switch {
	case e.PendingGrace.IsZero():
	case e.PendingGrace.Sub(e.GraceUntil).Abs() < time.Microsecond:
		until = human.Age(e.GraceUntil.Sub(now).Round(time.Second)) + " after the service starts"
	case !e.InGrace() && e.BuiltinKind() != kind.Run:
		after += ", unless the service is still down and has a grace period for it"
	}
	return does + " until " + until + "; after that, it " + after
}

// waitText precedes nextCallText while a key is not due.
func waitText(e *Entry, pr app.Printer, now time.Time) string {
	due := shown.RetryAt(&e.Record, now)
	if due.IsZero() {
		return ""
	}
	return "waits until " + pr.Moment(due, now) + " if it has a back-off; after that, it "
}

// periodText is nextCallText for a key of --once-per, which follows the wall clock.
func periodText(e *Entry, does string, pr app.Printer) string {
	const after = "; after that, --once-per uses a new key"
	name, end := period.OfKey(e.Key.Scope, e.Key.ID)
	switch now := time.Now(); {
	case end.IsZero():
		return does + " until the period " + name + " ends" + after
	case end.After(now):
		pr.Offset = 0
		return does + " until " + pr.Moment(end, now) + ", the end of the period" + after
	}
	return shown.NextCall(&e.Record, does)
}

// nextCallCell is the column of a list. A pipe gets the verdict on the key itself, whatever its period.
func nextCallCell(e *Entry, now time.Time) render.Cell {
	does := e.NextCall()
	if does == "" {
		return render.NoCell()
	}
	if !shown.RetryAt(&e.Record, now).IsZero() {
		does = "waits if it has a back-off, or " + does
	}
	return render.Cell{Text: shown.NextCall(&e.Record, does), Piped: does}
}

func graceText(e *Entry) string {
	if !e.InGrace() {
		return ""
	}
	return "kept past its expiry, because the service was down then; for a program that shares the file, it has expired"
}
