package report

import (
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// maskID masks the URLs in an id. The quotes extend a URL with spaces to the end of the id.
func maskID(id string) string {
	return strings.TrimSuffix(strings.TrimPrefix(human.MaskURLs(`"`+id+`"`), `"`), `"`)
}

// maskKey masks the URLs in a key. It adds the id_hash, because many keys then look alike.
func maskKey(key string) string {
	scope, id, _ := strings.Cut(key, "/")
	if masked := maskID(id); masked != id {
		return scope + "/" + masked + " (id_hash=" + naming.HashID(id) + ")"
	}
	return key
}

// hides reports whether the output must not show an id as it is.
func (s *subject) hides(id string) bool { return s.forPage && maskID(id) != id }

// keyText names a record in a sentence, by its key and its label.
func (s *subject) keyText(e *summary.Entry) string {
	if s.hides(e.ID) {
		return render.Printable(maskKey(e.Key().String())) + human.Label(e.Label)
	}
	return render.ShellQuote(e.Key().String()) + human.Label(e.Label)
}

// labelCell is a cell of records.LabelColumn. Its URLs are masked, like those of an error.
func labelCell(label string) render.Cell { return app.OrNone(maskID(label)) }

// getHint is the command that shows a key, or that lists it if the key is masked.
func (s *subject) getHint(a *app.App, key idem.Key) string {
	if s.hides(key.ID) {
		return a.Hint("ls " + app.FlagHint("--scope", key.Scope) + " --id " + naming.HashID(key.ID) + " --full")
	}
	return a.KeyHint("get", key, "")
}

// shownFilter is the filter as the title shows it.
func (s *subject) shownFilter() records.Filter {
	return s.filterWith(maskID)
}

// hintFilter is the filter for a printed command. A masked text would select nothing, so the
// command omits its condition.
func (s *subject) hintFilter() records.Filter {
	return s.filterWith(func(string) string { return "" })
}

// filterWith returns the filter with a hidden id as its hash, and other hidden texts replaced.
func (s *subject) filterWith(replace func(string) string) records.Filter {
	f := s.filter
	if s.hides(f.ID) {
		if (idem.Key{Scope: "scope", ID: f.ID}).Validate() != nil { // as the selector reads it
			f.ID = idem.IDFor(f.ID)
		}
		f.ID = naming.HashID(f.ID)
	}
	for _, text := range []*string{&f.Prefix, &f.Match, &f.Error, &f.Contains} {
		if s.hides(*text) {
			*text = replace(*text)
		}
	}
	return f
}
