package ui

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/kind"
	"github.com/idembolt/idem/internal/spelling"
)

// pageRecords is how many records one page lists.
const pageRecords = 50

// filter is what the address of a list says. All of its conditions must hold.
type filter struct {
	State, Prefix, ID, Kind, OlderThan, Error, After string

	olderThan spelling.Cutoff
}

func filterOf(form url.Values) (filter, error) {
	f := filter{
		State: form.Get("state"), Prefix: form.Get("prefix"), Kind: form.Get("kind"), OlderThan: form.Get("older"), After: form.Get("after"),
	}
	f.ID, f.Error, f.State = form.Get("id"), strings.TrimSpace(form.Get("error")), strings.Join(spelling.Words(f.State, f.States()...), ",")
	if f.OlderThan == "" {
		return f, nil
	}
	var err error
	if f.olderThan, err = spelling.ParseCutoff(f.OlderThan, time.UTC); err != nil {
		return f, &problem{status: http.StatusBadRequest, title: "Invalid request", text: "Older than: " + err.Error() + "."}
	}
	return f, nil
}

func (f *filter) selects(found *admin.Found, now time.Time) bool {
	switch {
	case f.Kind == "" && kind.Unlisted(found.BuiltinKind()):
	case f.State != "" && !f.HasState(shownState(found)):
	case f.Error != "" && !slices.Equal(strings.Fields(f.Error), strings.Fields(cause(found))): // forms change line ends
	case !f.olderThan.IsZero() && found.CreatedAt.After(f.olderThan.Ago(now)):
	default:
		return true
	}
	return false
}

// query and only are the parts of the filter that a store applies.
func (f *filter) query() idem.Query {
	return idem.Query{Prefix: f.Prefix, After: f.After, Expired: f.HasState(admin.StateExpired), OmitValues: true}
}

func (f *filter) only() admin.Filter {
	only := admin.Filter{State: f.State, Kind: f.Kind, ID: f.ID}
	if f.HasState(idem.Failed.String()) {
		only.State += "," + admin.StateRetryable // see shownState
	}
	return only
}

// HasState reports whether the filter names a state.
func (f filter) HasState(state string) bool {
	return slices.Contains(strings.Split(f.State, ","), state)
}

// Scope returns the scope that the prefix confines the list to, or "".
func (f filter) Scope() string {
	if scope, _, ok := strings.Cut(f.Prefix, "/"); ok {
		return scope
	}
	return ""
}

// Fields returns the conditions that are set, by their names in a form.
func (f filter) Fields() [][2]string {
	all := [][2]string{{"prefix", f.Prefix}, {"id", f.ID}, {"state", f.State}, {"kind", f.Kind}, {"older", f.OlderThan}, {"error", f.Error}}
	return slices.DeleteFunc(all, func(c [2]string) bool { return c[1] == "" })
}

// Bulk returns the address at which all matching records are resolved or removed.
func (f filter) Bulk(do string) string {
	return "bulk" + strings.TrimPrefix(f.With("do", do), "records") + "&all=yes"
}

// With returns the address of the list with one condition changed, from its beginning.
func (f filter) With(name, value string) string {
	form := url.Values{}
	for _, c := range append(f.Fields(), [2]string{name, value}) {
		if form.Del(c[0]); c[1] != "" {
			form.Set(c[0], c[1])
		}
	}
	return "records?" + form.Encode()
}

// Set reports whether anything is filtered.
func (f filter) Set() bool { return f.State+f.Prefix+f.ID+f.Kind+f.OlderThan+f.Error != "" }

// States are those of records, in the order of how much they need a person.
func (filter) States() []string {
	return []string{
		idem.Interrupted.String(), admin.StateRetryable, idem.Processing.String(), idem.Failed.String(), idem.Completed.String(),
		admin.StateExpired, admin.StateDamaged,
	}
}

// list is a page of records.
type list struct {
	Filter  filter
	Now     time.Time
	Records []admin.Found
	Next    string         // address of the next page, or ""
	Partly  bool           // the time was over before the page was full
	Kinds   map[string]int // has an entry for each kind that was read
}

// MissingKinds returns the filter's kinds that none of the records read has.
func (l list) MissingKinds() []string {
	if len(l.Kinds) == 0 || l.Kinds[l.Filter.Kind] > 0 {
		return nil
	}
	return slices.DeleteFunc(spelling.List(l.Filter.Kind), func(kind string) bool { return kind == "" || l.Kinds[kind] > 0 })
}

// HasErrors reports whether a listed record failed or was interrupted.
func (l list) HasErrors() bool {
	return slices.ContainsFunc(l.Records, func(f admin.Found) bool { return cause(&f) != "" })
}

// CanResolve reports whether a listed record can be resolved.
func (l list) CanResolve() bool {
	return slices.ContainsFunc(l.Records, func(f admin.Found) bool { return canSettle(&f) })
}

func (h *Handler) records(r *http.Request) (answer, error) {
	f, err := filterOf(r.URL.Query())
	if err != nil {
		return answer{}, err
	}
	l, err := h.list(r.Context(), f)
	if err == nil && len(l.Kinds) == 0 && len(l.Records) == 0 && f.Prefix != "" && !strings.HasSuffix(f.Prefix, "/") && f.ID+f.After == "" {
		f.ID, f.Prefix = f.Prefix, "" // no key begins with it
		l, err = h.list(r.Context(), f)
	}
	return answer{page: "records", title: "Records", body: l}, err
}

func (h *Handler) list(ctx context.Context, f filter) (list, error) {
	l := list{Filter: f, Kinds: make(map[string]int), Now: idem.StoreNow(h.guard.Store())}
	f.olderThan = h.offset(ctx).Cutoff(f.olderThan)
	next, err := h.search(ctx, f.query(), f.only(), pageRecords+1, func(part *admin.Part) bool {
		maps.Copy(l.Kinds, part.Kinds)
		for _, found := range part.Found {
			if f.selects(&found, l.Now) {
				l.Records = append(l.Records, found)
			}
		}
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
