package summary

import (
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
)

// DescribeReasons formats the most frequent reasons for which calls got no result. An ellipsis stands for those beyond most.
func DescribeReasons(c idem.CallCounts, most int, format func(Reason) string) []string {
	var texts []string
	for i, r := range Reasons(c) {
		if i == most {
			return append(texts, "…")
		}
		texts = append(texts, format(r))
	}
	return texts
}

// ReasonsText lists those reasons by name and count, for the cell of a table.
func ReasonsText(c idem.CallCounts, most int) string {
	brief := func(r Reason) string { return visible(r.Name) + " " + human.Count(r.Calls) }
	return strings.Join(DescribeReasons(c, most, brief), ", ")
}

// Legend states what happened to the calls, followed by the name under which tables and charts count them if that adds anything.
func (r Reason) Legend() string {
	if happened[r.Name] == "" || r.Name == "other" {
		return r.sentence()
	}
	return r.sentence() + " (" + r.Name + ")"
}

func (r Reason) sentence() string {
	calls := human.Plural(r.Calls, "call") + " "
	if happened[r.Name] == "" { // a name given to idem.WithError
		return calls + "failed with " + visible(r.Name)
	}
	return calls + happened[r.Name]
}

// happened explains the built-in reasons: those of Reasons and of idem.CallCounts.Failures.
var happened = map[string]string{
	"in-progress": "found the key in use",
	"mismatch":    "reused a key with different input",
	"rejected":    "had no valid key",
	"not known":   "failed for an unrecorded reason",
	"timeout":     "timed out",
	"canceled":    "ended by cancellation",
	"panic":       "panicked",
	"unsettled":   "found an earlier attempt interrupted",
	"full":        "found the store or the disk full",
	"other":       "ended with an error",
}
