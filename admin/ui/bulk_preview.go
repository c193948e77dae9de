package ui

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/verdict"
	"github.com/idembolt/idem/internal/inspect/removal"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

const (
	// previewTime is how long a preview searches.
	previewTime = 10 * time.Second
	// previewBytes bounds the keys and versions of one preview, so that they fit into a form.
	previewBytes = 4 << 20
	// versionBytes is the most that a version and its separators add to a key.
	versionBytes = 22
)

// preview is what a bulk request would change.
type preview struct {
	*bulk
	Targets []resolve.Target
	First   []shown.Found  // of the targets
	States  map[string]int // of the targets
	Unknown int            // targets whose outcome is unknown
	Skipped map[string]int // the other records, by reason
	Next    string         // where the search stopped, or ""

	Periodic   bool             // some target has a period
	Plan       removal.Plan     // has the targets of a removal
	Operations shown.Operations // the targets with finished steps

	resolution *resolve.Resolution // nil for a removal
	size       int
	failedCall bool // true of some target
}

// Steps states what the request does to the operations with finished steps.
func (p *preview) Steps() []string {
	if p.Remove {
		lines := p.Operations.Describe(shown.Progress.IfRemoved)
		if p.failedCall {
			lines = append(lines, shown.StartsOver)
		}
		return lines
	}
	lines := p.Operations.Describe(p.resolution.Choice())
	if p.Verdict == verdictRetry && p.Operations.Ended {
		lines = append(lines, shown.AddedTime)
	}
	return lines
}

// Confirmation returns the fields that apply the preview: its targets, whatever the filter matches by then.
func (p *preview) Confirmation() [][2]string {
	confirmed := *p.bulk
	confirmed.Picked = p.Targets
	return append(confirmed.Fields(), [2]string{"next", p.Next})
}

// Rest returns the request for the records that the search has not reached.
func (p *preview) Rest() [][2]string { return p.from(p.Next) }

// from returns the fields of the same request for the records that match the filter after a key.
func (b *bulk) from(key string) [][2]string {
	rest := *b
	rest.Picked, rest.Filter.After = nil, key
	return rest.Fields()
}

func (h *Handler) preview(ctx context.Context, p *preview) (err error) {
	p.States, p.Skipped = make(map[string]int), make(map[string]int)
	grace, cancel := context.WithTimeout(ctx, verdict.SurvivorGrace) // one wait for all records
	defer cancel()
	if len(p.Picked) == 0 {
		p.Plan.Kinds, p.Plan.States = p.Filter.Kinds, p.Filter.States
		matching := h.selection(ctx, &p.Filter, (*selector.Selector).SparingAt)
		if p.Remove && !p.Filter.OlderThan.IsZero() {
			if p.Plan.Uses, err = h.usesAfter(ctx, matching.inStore.ChangedBy()); err != nil {
				return err
			}
		}
		p.Next, err = h.walk(ctx, matching, previewTime, func(found *shown.Found) bool {
			p.add(ctx, grace, h.guard.Store(), found)
			return p.size < previewBytes
		})
		return err
	}
	p.Plan.Choice = removal.Picked
	judge := h.judge()
	for _, t := range p.Picked {
		rec, err := t.Load(ctx, h.guard.Store())
		if resolve.Changed(err) {
			p.Skipped[skipChanged]++
			continue
		}
		if err != nil {
			return err
		}
		found := judge.Look(ctx, rec, nil)
		h.conceal(&found)
		p.add(ctx, grace, h.guard.Store(), &found)
	}
	return nil
}

// remoteStore is a store that may be on another machine.
type remoteStore interface {
	IsRemote() bool
}

func (h *Handler) usesAfter(ctx context.Context, cutoff time.Time) (*removal.Uses, error) {
	info, err := h.info(ctx)
	if err != nil && !errors.Is(err, errNoFile) {
		return nil, err
	}
	store := h.guard.Store()
	away, ok := store.(remoteStore)
	uses := removal.UsesAfter(cutoff, idem.StoreNow(store), &info, !ok || !away.IsRemote())
	return uses, uses.Read(ctx, store)
}

const skipChanged = "changed since the list was loaded, or running"

func (p *preview) add(ctx, grace context.Context, s idem.Store, f *shown.Found) {
	t := resolve.Target{Key: f.Key, Version: f.Version}
	why := p.exclusion(grace, f)
	if why == "" && !p.Remove {
		why = p.misfit(ctx, s, t, f.Record)
	}
	if why != "" {
		p.Skipped[why]++
		return
	}
	p.Targets, p.size = append(p.Targets, t), p.size+len(f.Key.String())+versionBytes
	p.States[shownState(f)]++
	p.Operations.Add(&f.Record)
	if f.Unresolved() && !f.Resume {
		p.Unknown++
	}
	p.Periodic = p.Periodic || shown.Periodic(&f.Record)
	p.failedCall = p.failedCall || shown.FailedCall(&f.Record)
	if len(p.First) < pageRecords {
		p.First = append(p.First, *f)
	}
}

// exclusion returns why the request leaves a record alone, or "".
func (p *preview) exclusion(grace context.Context, f *shown.Found) string {
	if f.State == admin.StateExpired { // it can no longer be loaded
		return "expired already"
	}
	if p.Remove {
		why, detail := p.Plan.Add(grace, f)
		return cmp.Or(detail, spared(why, f))
	}
	switch why := p.Plan.Spares(f); {
	case why != removal.None && why != removal.Unfinished: // unfinished work is what gets resolved
		return spared(why, f)
	case !canSettle(f):
		return "nothing to resolve"
	case len(p.Picked) == 0 && len(p.Filter.States) == 0 && f.State != idem.Interrupted.String():
		return "not interrupted: filter by its state to include it"
	}
	return ""
}

// spared words a reason. It returns "" only for removal.None.
func spared(why removal.Reason, f *shown.Found) string {
	if why == removal.Running && kind.Passive(f.BuiltinKind()) {
		return "still open"
	}
	switch why {
	case removal.None:
		return ""
	case removal.Unreadable:
		return "damaged: remove each on its page"
	case removal.Chunk:
		return "part of another record's value"
	case removal.Data:
		return "not an idempotency key: filter by its kind to include it"
	case removal.Used:
		return "possibly used since then: select it in the list to include it"
	case removal.Unfinished:
		return "interrupted or unfinished: filter by its state to include it"
	default:
		return "running"
	}
}

// misfit returns why the resolution does not fit a record, or "".
func (p *preview) misfit(ctx context.Context, s idem.Store, t resolve.Target, rec idem.Record) string {
	var err error
	if p.resolution.Encoders[rec.Kind] != nil { // it may read the values, which a search omits
		rec, err = t.Load(ctx, s)
	}
	if err == nil {
		_, err = p.resolution.Verdict(ctx, &rec)
	}
	var misfit resolve.MisfitError
	switch {
	case err == nil:
		return ""
	case resolve.Changed(err):
		return skipChanged
	case errors.As(err, &misfit):
		return misfit.Error()
	}
	return "no result could be built: resolve each on its page"
}
