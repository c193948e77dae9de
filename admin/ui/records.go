package ui

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// pageRecords is how many records one page lists.
const pageRecords = 50

// list is a page of records.
type list struct {
	Filter  filter
	Now     time.Time
	Records []shown.Found
	Next    string         // address of the next page, or ""
	Partly  bool           // the time was over before the page was full
	Kinds   map[string]int // has an entry for each kind that was read

	Submitted bool   // the request comes from the form of the filters, not from a link
	Problem   string // why the filter is invalid, or ""
}

// MissingKinds returns the filter's kinds that none of the records read has.
func (l list) MissingKinds() []string {
	if len(l.Kinds) == 0 || l.Kinds[l.Filter.Get("kind")] > 0 {
		return nil
	}
	return slices.DeleteFunc(human.SplitList(l.Filter.Get("kind")), func(kind string) bool { return kind == "" || l.Kinds[kind] > 0 })
}

// HasErrors reports whether a listed record has an error, or had one before.
func (l list) HasErrors() bool {
	return slices.ContainsFunc(l.Records, func(f shown.Found) bool { return cause(&f) != "" || f.Failures != nil })
}

// CanResolve reports whether a listed record can be resolved.
func (l list) CanResolve() bool {
	return slices.ContainsFunc(l.Records, func(f shown.Found) bool { return canSettle(&f) })
}

func (h *Handler) records(r *http.Request) (answer, error) {
	f, err := h.filterOf(r.URL.Query())
	if invalid := (*problem)(nil); errors.As(err, &invalid) && invalid.status == http.StatusBadRequest {
		l := list{Filter: filter{form: r.URL.Query()}, Problem: invalid.text, Submitted: true}
		return answer{page: "records", title: invalid.title, status: invalid.status, body: l}, nil
	}
	if err != nil {
		return answer{}, err
	}
	l, err := h.list(r.Context(), f)
	l.Submitted = r.URL.Query().Has("id") && r.URL.Query().Has("kind") // a link omits empty fields
	return answer{page: "records", title: "Records", body: l}, err
}

func (h *Handler) list(ctx context.Context, f filter) (list, error) {
	l := list{Filter: f, Kinds: make(map[string]int), Now: idem.StoreNow(h.guard.Store())}
	next, err := h.selected(ctx, h.selection(ctx, &f, (*selector.Selector).At), pageRecords+1, func(part *selector.Part) bool {
		maps.Copy(l.Kinds, part.Kinds)
		l.Records = append(l.Records, part.Found...)
		return len(l.Records) <= pageRecords // one more, to know whether there is a next page
	})
	end := pageRecords
	for end < len(l.Records) && l.Records[end-1].Damage != nil {
		end++ // its key may be none to go on from
	}
	if end < len(l.Records) {
		next, l.Records = l.Records[end-1].Key.String(), l.Records[:end]
	}
	if next != "" {
		l.Next, l.Partly = f.With("after", next), len(l.Records) < pageRecords
	}
	return l, err
}
