package ui

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/kinds"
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
	Deletion   kinds.Deletion   // of the targets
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
	if len(p.Picked) == 0 {
		p.Next, err = h.walk(ctx, h.selection(ctx, &p.Filter, (*selector.Selector).SparingAt), previewTime, func(found *shown.Found) bool {
			p.add(ctx, h.guard.Store(), found)
			return p.size < previewBytes
		})
		return err
	}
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
		p.add(ctx, h.guard.Store(), &found)
	}
	return nil
}

const skipChanged = "changed since the list was loaded, or running"

func (p *preview) add(ctx context.Context, s idem.Store, f *shown.Found) {
	t := resolve.Target{Key: f.Key, Version: f.Version}
	why := p.exclusion(f)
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
	p.Deletion.Add(&f.Record)
	if len(p.First) < pageRecords {
		p.First = append(p.First, *f)
	}
}

// exclusion returns why the request leaves a record alone, or "". The rules for a filter are those of idemctl purge and resolve.
func (p *preview) exclusion(f *shown.Found) string {
	filtered := len(p.Picked) == 0
	switch {
	case f.State == idem.Processing.String() && kind.Passive(f.BuiltinKind()):
		return "still open"
	case f.State == idem.Processing.String():
		return "running"
	case f.State == admin.StateDamaged:
		return "damaged: remove each on its page"
	case f.State == admin.StateExpired:
		return "expired already"
	case f.IsPart():
		return "part of another record's value"
	case filtered && (!kind.IsKey(f.BuiltinKind()) || kind.Unlisted(f.BuiltinKind())) && !slices.Contains(p.Filter.Kinds, f.Kind):
		return "not an idempotency key: filter by its kind to include it"
	case p.Remove && filtered && shown.State(f.State).Spares(&f.Record, p.Filter.States):
		return "interrupted or unfinished: filter by its state to include it"
	case p.Remove:
	case !canSettle(f):
		return "nothing to resolve"
	case filtered && len(p.Filter.States) == 0 && f.State != idem.Interrupted.String():
		return "not interrupted: filter by its state to include it"
	}
	return ""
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
