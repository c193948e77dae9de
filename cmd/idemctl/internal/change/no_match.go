package change

import (
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// noteNoMatch reports that the conditions select nothing, and explains a prefix that may be the beginning of an id.
func (s *selection) noteNoMatch() {
	s.Note("No records match.")
	prefix := s.filter.Prefix
	if prefix == "" || strings.Contains(prefix, "/") {
		return
	}
	scope, others := "run", s.filter.Selector
	others.Prefix = ""
	if s.filter.OneScope() {
		scope, others.Scope = s.filter.Scope, ""
	}
	if !others.Empty() { // the prefix may be right
		return
	}
	s.Note("A prefix begins with the scope, as in %s", app.FlagHint("--prefix", scope+"/"+prefix))
}
