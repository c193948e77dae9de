package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// unresolvedShown is how long the finding outlasts the removal of the last such key.
const unresolvedShown = 14 * 24 * time.Hour

// diagnoseUnresolved reports interrupted keys that have expired, whether or not their records still exist.
func diagnoseUnresolved(f *findings, s *statistics) {
	count := s.Unresolved.Count
	var keys []string
	for _, e := range s.Unresolved.First {
		keys = append(keys, render.ShellQuote(e.Key().String()))
	}
	if removed := s.info.ExpiredUnresolved; s.now().Sub(removed.LastAt) < unresolvedShown && !s.narrowed() {
		count += int64(removed.Count)
		for _, key := range removed.Keys {
			keys = append(keys, render.ShellQuote(key))
		}
	}
	if count == 0 {
		return
	}
	seen := fmt.Sprintf("%s expired unresolved: %s", app.Plural(int(count), "interrupted key"), strings.Join(keys, ", "))
	if more := count - int64(len(keys)); more > 0 {
		seen += fmt.Sprintf(" and %d more", more)
	}
	f.add(severityWarning, "expired-unresolved", seen, advice{
		why: "The outcome was never recorded. The work may be incomplete, and a retry runs it again.",
		fix: "Check each operation for a missing or duplicate effect. Resolve interrupted keys sooner, or lengthen the retention.",
	})
}
