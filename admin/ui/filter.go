package ui

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// These parameters narrow a selection to one figure of the overview or of a batch.
const (
	paramItems = "items" // if set, only the records that a batch counts
	paramShown = "shown" // results of shownState, or outcomes of items, separated by commas
	paramCause = "cause" // one group of errors
)

// paramSearch is the text of the main search field: see keySearch.
const paramSearch = "search"

// filter is what the address of a list specifies. All of its conditions must hold.
type filter struct {
	selector.Selector
	After string

	form url.Values // the conditions as they were typed, which links and forms pass on unchanged
}

var errSearchHidden = &problem{
	status: http.StatusForbidden, title: "Results are hidden",
	text: "This web UI hides stored results, so it cannot search them. Remove \"contains\" from the address, or search keys with \"match\".",
}

func (h *Handler) filterOf(request url.Values) (filter, error) {
	invalid := func(text string) error {
		return &problem{status: http.StatusBadRequest, title: "Invalid filter", text: text + "."}
	}
	form, err := selector.Merge(request)
	if err != nil {
		return filter{}, invalid(err.Error())
	}
	f := filter{After: request.Get("after"), form: form}
	for _, name := range pageParameters() {
		if len(request[name]) > 1 {
			return f, invalid(name + " " + selector.ErrRepeated.Error())
		}
		f.form.Set(name, request.Get(name))
	}
	f.form.Set(paramSearch, strings.TrimSpace(request.Get(paramSearch)))
	if request.Has("older") { // ignoring it would offer recent records for removal
		return f, invalid("There is no condition older: use older_than")
	}
	if f.Selector, err = selector.Parse(f.form); err != nil {
		return f, invalid(err.Error())
	}
	if f.Contains != "" && h.config.HideValues {
		return f, errSearchHidden
	}
	return f, nil
}

// parameters returns the names of all conditions.
func parameters() (names []string) {
	for _, c := range new(selector.Selector).All() {
		names = append(names, c.Name)
	}
	return append(names, pageParameters()...)
}

// pageParameters returns the names of the conditions that the selector lacks.
func pageParameters() []string { return []string{paramSearch, paramItems, paramShown, paramCause} }

// lists reports whether a list includes a record that the selector has selected.
func (f *filter) lists(found *shown.Found) bool {
	figures, group, items := f.Get(paramShown), asSubmitted(f.Get(paramCause)), f.Get(paramItems) != ""
	isGroup := func(text string) bool { return asSubmitted(text) == group }
	figure := shownState(found)
	if items {
		figure = string(shown.State(found.State).Outcome(&found.Record))
	}
	switch {
	case kind.Unlisted(found.BuiltinKind()) && !f.ListsParts():
	case figures != "" && !slices.Contains(strings.Split(figures, ","), figure):
	case group != "" && !summary.InGroup(&found.Record, found.State, found.OwnerAlive, isGroup):
	default:
		return !items || isItem(found)
	}
	return false
}

// asSubmitted removes the differences between line ends, which a browser changes in a form.
func asSubmitted(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// isItem reports whether a batch counts the record.
func isItem(found *shown.Found) bool {
	var b summary.Batch
	b.Add(&found.Record, found.State, found.OwnerAlive)
	return b.Total() > 0
}

// Get returns a condition as it was typed.
func (f filter) Get(name string) string { return f.form.Get(name) }

// HasState reports whether the filter names a state, or narrows to the figure of that name.
func (f filter) HasState(state string) bool {
	if figures := f.Get(paramShown); figures != "" {
		first, _, _ := strings.Cut(figures, ",")
		return first == state
	}
	return slices.Contains(f.States, state)
}

// Batch returns the scope to which the list is confined, or "".
func (f filter) Batch() string {
	if f.OneScope() {
		return f.Scope
	}
	if scope, _, ok := strings.Cut(f.Prefix, "/"); ok {
		return scope
	}
	return ""
}

// Fields returns the conditions that are set, by their names in a form.
func (f filter) Fields() [][2]string { return f.Among(parameters()...) }

// Among returns those of the named conditions that are set.
func (f filter) Among(names ...string) (fields [][2]string) {
	for _, name := range names {
		if value := f.Get(name); value != "" {
			fields = append(fields, [2]string{name, value})
		}
	}
	return fields
}

// Bulk returns the address at which all matching records are resolved or removed.
func (f filter) Bulk(do string) string {
	return "bulk" + strings.TrimPrefix(f.With("do", do), "records") + "&all=yes"
}

// With returns the address of the list from its beginning, with pairs of a name and a value changed. An empty value removes a condition.
func (f filter) With(pairs ...string) string { return "records?" + f.changed(pairs...).Encode() }

func (f *filter) changed(pairs ...string) url.Values {
	form := url.Values{}
	maps.Copy(form, f.form)
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	maps.DeleteFunc(form, func(name string, _ []string) bool { return form.Get(name) == "" })
	return form
}

// ShownAs returns the address of the records that the overview counts under a state, or of all for
// "". Among the items of a batch, the failed ones are those that the batch counts.
func (f filter) ShownAs(state string) string {
	switch is, items := shown.State(state), f.Get(paramItems) != ""; {
	case is == shown.Failed && items:
		return f.With("state", strings.Join(shown.Names(shown.Sources(is)...), ","), paramShown, state)
	case is == shown.Failed:
		return f.With("state", state+","+admin.StateRetryable, paramShown, state)
	case is == shown.Retryable && !items:
		return f.With("state", state, paramShown, state)
	default:
		return f.With("state", state, paramShown, "")
	}
}

// OmitsFailures reports whether the filter has the state "failed" as idemctl ls understands it,
// without the failures that the next call retries.
func (f filter) OmitsFailures() bool {
	return slices.Contains(f.States, string(shown.Failed)) && !slices.Contains(f.States, admin.StateRetryable)
}

// Narrowed reports whether the filter has a condition that neither a field nor a tab shows.
func (f filter) Narrowed() bool {
	figure := f.Get(paramShown)
	return f.Among(paramItems, paramCause) != nil || figure != "" && !slices.Contains(f.Tabs(), figure)
}

// Set reports whether the selector has a condition, or there is a search.
func (f filter) Set() bool { return !f.Empty() || f.Get(paramSearch) != "" }

// Tabs returns the states of records, those that need an operator first.
func (filter) Tabs() []string {
	return shown.Names(shown.Interrupted, shown.Retryable, shown.Processing, shown.Failed, shown.Completed, shown.Expired, shown.Damaged)
}
