package report

import (
	"fmt"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/period"
)

// diagnoseUnresolved reports interrupted keys that have expired, whether or not their records still exist.
func diagnoseUnresolved(f *findings, s *statistics) {
	count, keys := s.ExpiredUnresolved(&s.info)
	if count == 0 {
		return
	}
	why := "The outcome was never recorded. The work, or the undoing of a saga, may be incomplete, and a retry runs the work again."
	for i, key := range keys {
		if scope, id, _ := strings.Cut(key, "/"); period.InKey(scope, id) {
			why = "The outcome was never recorded, so the work may be incomplete. " + periodRule + " Any other key is free for a duplicate."
		}
		keys[i] = render.ShellQuote(key)
	}
	seen := fmt.Sprintf("%s expired unresolved: %s", app.Plural(int(count), "interrupted key"), strings.Join(keys, ", "))
	if more := count - int64(len(keys)); more > 0 {
		seen += fmt.Sprintf(" and %d more", more)
	}
	f.add(severityWarning, "expired-unresolved", seen, advice{
		why: why,
		fix: "Check each operation for a missing or duplicate effect. Resolve interrupted keys sooner, or lengthen the retention.",
	})
}
