package ui

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/result"
)

// batch is the page of one scope.
type batch struct {
	*summary.Batch
	Now    time.Time
	Partly bool // the counts are lower bounds
	Active bool // the counts will change
}

// Ended reports whether the scope is a period that has ended.
func (b batch) Ended() bool { return (b.Commands || b.List != nil) && period.Ended(b.Scope, "") }

func (h *Handler) batch(r *http.Request) (answer, error) {
	b := batch{Batch: &summary.Batch{Scope: r.FormValue("scope")}, Now: idem.StoreNow(h.guard.Store())}
	if err := (idem.Key{Scope: b.Scope, ID: "id"}).Validate(); err != nil {
		return answer{}, err
	}
	called := hasCaller(idem.Internal.ReadList(r.Context(), h.guard.Store(), b.Scope)) // first: it may end during the count
	scope := h.selection(r.Context(), &filter{Selector: selector.Selector{Scope: b.Scope}}, (*selector.Selector).At)
	b.Watch(idem.Internal.ReadList(r.Context(), h.guard.Store(), b.Scope), b.Now)
	next, err := h.walk(r.Context(), scope, countTime, func(f *shown.Found) bool {
		b.Add(&f.Record, f.State, f.OwnerAlive)
		return true
	})
	if b.Finish(); next != "" {
		b.Unwatch()
	}
	for _, g := range b.Errors {
		_, g.LastLine = result.SplitError(&h.reread(r.Context(), g.Example).Record) // shown with the example
	}
	b.ReadList(r.Context(), h.guard.Store())
	b.Partly, b.Active = next != "", b.Running > 0 || called
	return answer{page: "batch", title: visible(b.Scope), body: b}, err
}

// hasCaller reports whether the call of each that stored a list may be alive, as between two items.
func hasCaller(list *worklist.Stored) bool {
	if list == nil {
		return false
	}
	id, err := proc.ParseID(list.Process)
	return err == nil && id.Liveness() != proc.Dead
}

// batchLink is the address of a scope's page.
func batchLink(scope string) string { return "batch?" + url.Values{"scope": {scope}}.Encode() }

// itemsLink is the address of the records that a batch counts under a state and an error. Either may be "".
func itemsLink(scope, state, cause string) string {
	items := filter{form: url.Values{"scope": {scope}, paramItems: {"yes"}, paramCause: {cause}}}
	return items.With("state", strings.Join(shown.Names(shown.Sources(shown.State(state))...), ","), paramShown, state)
}

// shownState is the state under which the web UI counts a record: a failed command is failed although the next call retries it.
func shownState(f *shown.Found) string {
	if summary.RetryableFailure(&f.Record, f.State) {
		return idem.Failed.String()
	}
	return f.State
}

// briefly shortens an error for a narrow column, where a command's would lose its exit code.
func briefly(cause string) string { return strings.TrimPrefix(cause, "the command ") }

// cause is the error by which a batch groups a record, or "".
func cause(f *shown.Found) string { return summary.Cause(&f.Record, f.State, f.OwnerAlive) }

// causeAndLine adds the last line of a command's standard error to its cause, unless conceal has removed it.
func causeAndLine(f *shown.Found) string {
	text := cause(f)
	if text != "" && f.Error != summary.PublicError(&f.Record) {
		return summary.FullError(&f.Record)
	}
	return text
}
