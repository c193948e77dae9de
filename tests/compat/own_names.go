package main

import (
	"regexp"
	"slices"
	"strings"
)

// ownNames lists, by package, the baseline's exported names that serve only idem's own packages.
// Neither the guides nor the Examples show them, so they and their members are not in the contract.
var ownNames = map[string][]string{
	"": {
		"Internal", "door", // its type
		"StoreCause", "UnmarshalRecordHead", "BoltStore.WatchBucket", "Tx.BelongsTo",
		"Attempt.Detach", "Attempt.KeepRoom", "Attempt.NextStep", "Attempt.RememberError", "Attempt.RecallError",
	},
	"/admin":  {"Internal"},
	"/fsm":    {"Describe"},
	"/lock":   {"Describe"},
	"/table":  {"Describe"},
	"/token":  {"Describe"},
	"/outbox": {"Settings"},
}

// goName matches the package and the name with which a change from apidiff, or a lost fact, begins.
var goName = regexp.MustCompile(`^(?:lost: )?github\.com/idembolt/idem([\w/]*)(?:: |\.)([\w.()*]+)`)

// concernsOwnName reports whether a change of the Go API is outside the contract.
func concernsOwnName(change string) bool {
	m := goName.FindStringSubmatch(change)
	if m == nil {
		return false
	}
	name := strings.NewReplacer("(", "", "*", "", ")", "").Replace(m[2]) + "."
	return slices.ContainsFunc(ownNames[m[1]], func(own string) bool { return strings.HasPrefix(name, own+".") })
}
