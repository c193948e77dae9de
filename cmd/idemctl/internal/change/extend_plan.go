package change

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/removal"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// extendPlan is what extend would do, and then what it has done.
type extendPlan struct {
	name       string    // of the store
	now, until time.Time // in store time
	date       string    // until, for people
	only       *selector.Matcher
	scopes     removal.Batches
	rows       map[idem.Key]bool // of tables, whose unique entries must last as long

	commandScopes map[string]bool   // with a command's record that lasts
	marked        map[idem.Key]bool // which last, but which run could shorten

	DryRun bool    `json:"dry_run"`
	Until  *string `json:"until"`
	preview
	skipped
	Sufficient int `json:"sufficient"` // kept for long enough already
	Extended   int `json:"extended"`
	Changed    int `json:"changed"` // deleted, expired or claimed while they were being extended
}

// preview counts what would be extended.
func (c *extendCommand) preview(ctx context.Context, pr app.Printer) (*extendPlan, error) {
	r, err := c.reader(ctx)
	if err != nil {
		return nil, err
	}
	r.SelectSparing(&c.filter)
	r.Unsized = true // the plan has no sizes
	until := r.Now().Add(c.retention).Truncate(time.Microsecond)
	plan := &extendPlan{
		name: records.StoreName(&r.Info), now: r.Now(), until: until, date: r.Offset().Format(until), only: r.Only, rows: map[idem.Key]bool{},
		commandScopes: map[string]bool{}, marked: map[idem.Key]bool{},
		DryRun: c.dryRun, Until: admin.Time(r.Offset().Wall(until)), preview: newPreview(), skipped: newSkipped(),
	}
	if err := c.readBatches(ctx, r, &plan.scopes); err != nil {
		return nil, err
	}
	if err := c.survey(pr, c.previewed(ctx, r, plan)); err != nil {
		return nil, err
	}
	r.WarnKinds(c.filter.Kinds)
	return plan, r.HintRetryable(ctx, &c.filter)
}

// count adds a record to the plan, and reports whether it would be extended.
func (c *extendCommand) count(plan *extendPlan, e *records.Entry) bool {
	switch {
	case e.Damage != nil:
		plan.addUnreadable(e)
	case c.spares(e):
		plan.Spared[e.Kind]++
	case mayFinish(&e.Found):
		plan.InUse++
	case plan.lasts(&e.Record):
		plan.Sufficient++
		plan.scopes.Meet(e.Key) // an import may have left the item to outlive it
		if e.Kind == kind.Run {
			plan.commandScopes[e.Key.Scope] = true
		}
	default:
		plan.add(&e.Record)
		plan.scopes.Meet(e.Key)
		if e.BuiltinKind() == kind.Table {
			plan.rows[e.Key] = true
		}
		return true
	}
	return false
}

// mayFinish reports whether an attempt is running or only stalled. Any write to its record would take the key away from it.
func mayFinish(f *shown.Found) bool {
	return f.Action() == idem.ActionWait || f.OwnerAlive != nil && *f.OwnerAlive
}

// lasts reports whether a record, and any outcome that ends it, is kept for long enough.
// A write would end a grace period, and so could shorten it.
func (p *extendPlan) lasts(rec *idem.Record) bool {
	return !rec.OrdinaryExpiry().Before(p.until) || !rec.GraceUntil.Before(p.until)
}

func (p *extendPlan) describe() string {
	return fmt.Sprintf("%s in %s would be kept until %s.%s", human.Plural(p.Matched, "record"), render.Escape(p.name), p.date, p.details()+p.addedTime())
}

// addedTime returns the consequence for any operations with finished steps, after a line break.
func (p *extendPlan) addedTime() string {
	if p.operations.Count == 0 {
		return ""
	}
	return "\n" + shown.AddedTime
}

// stopped adds the progress to the error that ended the command early.
func (p *extendPlan) stopped(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	return app.StoppedAfter(ctx, err, fmt.Sprintf("stopped after %s of %s", human.Count(int64(p.Extended)), human.Count(int64(p.Matched))))
}

// err is the exit code of a command that ran to its end.
func (p *extendPlan) err(byKey bool) error {
	code, reasons := p.failure(p.Matched+p.Sufficient, byKey)
	if p.Changed > 0 {
		reasons = append(reasons, app.WereAre(int64(p.Changed), "record")+" deleted, expired or claimed after the preview")
	}
	if len(reasons) == 0 {
		return nil
	}
	e := &app.ExitError{Code: code, Err: errors.New(strings.Join(reasons, "; "))}
	if p.InUse+p.Changed > 0 {
		e.Try = "run it again when the attempts have ended"
	}
	return e
}
