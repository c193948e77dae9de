package selectortest

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// batchRecord stands for each.command/SCOPE among the ids of a removal.
const batchRecord = "batch"

// removal is one row of the table. Its records are given by id, which also says what each one is.
type removal struct {
	name         string
	stored, left string
	conditions   string // in addition to the scope, as in a URL; SCOPE stands for the scope
	named        string // the id that the operator gives instead of conditions
	rejected     bool   // the named record is spared
}

func removals() []removal {
	const all = "completed failed retryable interrupted steps processing row token batch"
	return []removal{
		{name: "a scope", stored: all, left: "interrupted steps processing row token batch"},
		{name: "interrupted keys", stored: all, conditions: "state=interrupted", left: "completed failed retryable steps processing row token batch"},
		{name: "retryable keys", stored: all, conditions: "state=retryable", left: "completed failed interrupted processing row token batch"},
		{name: "running attempts", stored: all, conditions: "state=processing", left: all},
		{name: "kinds of data", stored: all, conditions: "kind=table,token", left: "completed failed retryable interrupted steps processing token batch"},
		{name: "all items", stored: "completed failed batch"},
		{name: "some items", stored: "completed failed batch", conditions: "state=failed", left: "completed batch"},
		{name: "all but a spared item", stored: "completed interrupted batch", left: "interrupted batch"},
		{name: "no item", stored: "batch", left: "batch"},
		{name: "the record of a batch", stored: "completed batch", conditions: "scope=each.command&id=SCOPE", left: "completed"},
		{name: "the last item by name", stored: "interrupted batch", named: "interrupted"},
		{name: "one item by name", stored: "completed steps batch", named: "steps", left: "completed batch"},
		{name: "data by name", stored: "row", named: "row"},
		{name: "a running attempt by name", stored: "processing batch", named: "processing", left: "processing batch", rejected: true},
	}
}

// forEachRemoval visits each row once for each tool that can do it, with a separate scope.
func forEachRemoval(visit func(r removal, tool, scope string)) {
	for i, r := range removals() {
		for _, tool := range []string{"purge", "list", "page"} {
			if tool != "page" || r.named != "" {
				visit(r, tool, fmt.Sprintf("removal-%s-%02d", tool, i))
			}
		}
	}
}

func removalKey(scope, id string) idem.Key {
	if id == batchRecord {
		return idem.Key{Scope: "each.command", ID: scope}
	}
	return idem.Key{Scope: scope, ID: id}
}

// WriteRemovals writes the records for CheckRemovals.
func WriteRemovals(t *testing.T, store idem.Store) {
	t.Helper()
	s := &Store{start: idem.StoreNow(store)}
	forEachRemoval(func(r removal, _, scope string) {
		for id := range strings.FieldsSeq(r.stored) {
			model := record{kind: "run", state: id, expires: 1}
			switch id {
			case "steps":
				model.kind, model.state = "func", "retryable"
			case "row":
				model.kind = "table"
			case "token":
				model.kind, model.state = "token", "processing"
			case batchRecord:
				model.kind = "each.command"
			}
			rec := s.encode(t, store, &model)
			rec.Key = removalKey(scope, id)
			switch id {
			case "steps":
				rec.Steps = []idem.StepResult{{Name: "charge"}}
			case "token":
				rec.Owner = ""
			}
			_, err := store.Create(t.Context(), rec)
			require.NoError(t, err, id)
		}
	})
}

// CheckRemovals checks that purge, a list of the web UI and a record's page leave the same records.
func CheckRemovals(t *testing.T, a Access) {
	t.Helper()
	page := a.serveUI(t, "--allow-writes")
	forEachRemoval(func(r removal, tool, scope string) {
		form, err := url.ParseQuery(strings.ReplaceAll(r.conditions, "SCOPE", scope))
		require.NoError(t, err)
		if !form.Has("scope") {
			form.Set("scope", scope)
		}
		key := removalKey(scope, r.named).String()
		switch {
		case tool == "purge":
			a.purge(t, r, form, key)
		case tool == "page" && r.rejected:
			page.expect(t, http.StatusConflict, page.base+"remove?key="+url.QueryEscape(key))
		case tool == "page":
			page.confirm(t, "remove?key="+url.QueryEscape(key), "remove")
		case r.named == "":
			page.confirm(t, "bulk?do=remove&all=yes&"+form.Encode(), "bulk-apply")
		default:
			for _, box := range checkbox.FindAllStringSubmatch(page.get(t, page.base+"records?prefix="+url.QueryEscape(key)), -1) {
				page.confirm(t, "bulk?do=remove&pick="+box[1], "bulk-apply")
			}
		}
	})
	stored := slices.Concat(lines(a.run(t, nil, "ls -o name --prefix removal-")), lines(a.run(t, nil, "ls -o name --prefix each.command/removal-")))
	forEachRemoval(func(r removal, tool, scope string) {
		left := slices.DeleteFunc(strings.Fields(r.stored), func(id string) bool { return !slices.Contains(stored, removalKey(scope, id).String()) })
		assert.Equal(t, r.left, strings.Join(left, " "), "%s: %s", tool, r.name)
	})
}

func (a Access) purge(t *testing.T, r removal, form url.Values, key string) {
	t.Helper()
	const exitPartial = 5
	switch {
	case r.rejected:
		a.exits(t, exitPartial, nil, "purge --yes "+key)
	case r.named != "":
		a.run(t, nil, "purge --yes "+key)
	default:
		var q query
		for name := range form {
			q = append(q, condition{name: name, value: form.Get(name)})
		}
		a.run(t, q, "purge --yes")
	}
}

var (
	checkbox    = regexp.MustCompile(`name="pick" value="([^"]*)"`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)"`)
)

// confirm opens a page and submits its form, unless the page offers nothing to remove.
func (b *browser) confirm(t *testing.T, path, action string) {
	t.Helper()
	page, form := b.get(t, b.base+path), url.Values{}
	if strings.Contains(page, "Nothing to remove") {
		return
	}
	for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Add(field[1], html.UnescapeString(field[2]))
	}
	b.send(t, http.MethodPost, http.StatusOK, b.base+action, form)
}
