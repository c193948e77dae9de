package records

import (
	"cmp"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/kind"
	"github.com/idembolt/idem/internal/resolve"
	"github.com/idembolt/idem/internal/verdict"
)

// InGrace reports whether only the grace period keeps the record.
func (e *Entry) InGrace() bool { return !e.GraceUntil.IsZero() }

// ValidUntil is when the key becomes new again.
func (e *Entry) ValidUntil() time.Time { return cmp.Or(e.GraceUntil, e.ExpiresAt) }

// nextCallText states what the next call does, and until when. It is "" for data such as a table row, which has no calls.
func nextCallText(e *Entry, pr app.Printer, now time.Time) string {
	action, until := e.Action(), "until "+pr.Moment(e.ValidUntil(), now)
	if e.ServiceDown {
		until = "until " + render.Age(e.GraceUntil.Sub(now).Round(time.Second)) + " after the service starts"
	}
	switch builtin := e.BuiltinKind(); {
	case !kind.IsKey(builtin) || kind.Unlisted(builtin):
		return e.NextCall()
	case action == verdict.Wait:
		return action.Words() + ", until the attempt ends or its lease expires"
	case action == verdict.Run:
		return action.Words()
	case action == verdict.Rerun:
		return action.Words() + resolve.StillRunning(&e.Record)
	}
	return action.Words() + " " + until + "; after that, it " + verdict.Run.Words()
}

func graceText(e *Entry) string {
	if !e.InGrace() {
		return ""
	}
	return "kept past its expiry, because the service was down then; for a program that shares the file, it has expired"
}
