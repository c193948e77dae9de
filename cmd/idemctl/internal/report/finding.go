package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/human"
)

// severity says how urgent a finding is.
type severity int

const (
	severityNote    severity = iota + 1 // good to know
	severityWarning                     // will become a problem, or costs something
	severityProblem                     // somebody must act
)

var severityNames = [...]string{severityNote: "note", severityWarning: "warning", severityProblem: "problem"}

func (s severity) String() string { return severityNames[s] }

// MarshalText returns the name.
func (s severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// finding is something about a store that a person should know. Its texts can be printed as they are: what
// comes from outside is quoted or escaped in them.
type finding struct {
	Name     string   `json:"name"`
	Severity severity `json:"severity"`
	Seen     string   `json:"seen"`
	Why      string   `json:"why"`      // it matters
	Fix      string   `json:"fix"`      // what to do
	Commands []string `json:"commands"` // that do it or show more, to be copied into a shell
}

// findings collects what is found.
type findings struct{ list []finding }

func (f *findings) add(s severity, name, seen string, advice advice) {
	f.list = append(f.list, finding{name, s, seen, advice.why, advice.fix, append([]string{}, advice.commands...)})
}

type advice struct {
	why, fix string
	commands []string
}

// diagnose returns what is worth a person's attention, most urgent first.
func diagnose(a *app.App, s *statistics) []finding {
	f := findings{list: []finding{}}
	diagnoseAttempts(a, &f, s)
	diagnoseSteps(a, &f, s)
	diagnosePersistent(a, &f, s)
	diagnoseFailures(a, &f, s)
	diagnoseChanged(a, &f, s)
	diagnoseRejected(a, &f, s)
	diagnoseHeldBack(a, &f, s)
	diagnoseAwaitingFlush(a, &f, s)
	diagnosePermanent(a, &f, s)
	diagnoseReruns(a, &f, s)
	diagnoseFailedLists(a, &f, s)
	diagnoseBatches(a, &f, s)
	diagnoseFailingScopes(a, &f, s)
	diagnoseExpiringData(a, &f, s)
	diagnoseClients(a, &f, s)
	if s.narrowed() {
		diagnoseDamage(a, &f, s)
	} else {
		diagnoseRoutes(a, &f, s)
		diagnoseOutboxes(a, &f, s)
		diagnoseServer(&f, s)
		diagnoseLost(a, &f, s)
		diagnoseFile(a, &f, s)
		diagnoseSpace(a, &f, s)
	}
	slices.SortStableFunc(f.list, func(a, b finding) int { return cmp.Compare(b.Severity, a.Severity) })
	return f.list
}

// countFindings is the number of findings of one severity.
func countFindings(list []finding, s severity) (n int) {
	for _, f := range list {
		if f.Severity == s {
			n++
		}
	}
	return n
}

// verdict sums up findings: "1 problem, 2 warnings".
func verdict(list []finding) string {
	text := ""
	for s := severityProblem; s >= severityNote; s-- {
		if n := countFindings(list, s); n > 0 {
			text += fmt.Sprintf(", %s", human.Plural(n, s.String()))
		}
	}
	if text == "" {
		return "Nothing needs attention."
	}
	return text[len(", "):]
}
