package keylist

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

const (
	skipStatus  = "skip" // maps a row to no record, so that its key can run
	otherStatus = "*"    // stands for every value that is neither mapped nor empty
)

var errSkipped = errors.New("the row is skipped")

// stateOf returns the state that a status names, or 0.
func stateOf(status string) idem.State {
	switch sheet.Normalize(status) {
	case "completed", "complete", "success", "successful", "succeeded", "done", "finished", "processed", "ok":
		return idem.Completed
	case "failed", "failure", "fail", "error":
		return idem.Failed
	case "processing", "inprogress", "pending", "started", "running", "interrupted":
		return idem.Interrupted
	}
	return 0
}

// foldStatuses returns Options.Statuses in the form that mapStatus looks up.
func foldStatuses(statuses map[string]string) (map[string]string, error) {
	folded := make(map[string]string, len(statuses))
	for value, typed := range statuses {
		value, status := strings.ToLower(strings.TrimSpace(value)), sheet.Normalize(typed)
		if !slices.Contains([]string{"completed", "failed", "processing", "interrupted", skipStatus}, status) {
			return nil, fmt.Errorf("--map-status: %q is unknown: use VALUE=completed, failed, processing or skip", typed)
		}
		if other, found := folded[value]; found && other != status {
			return nil, fmt.Errorf("--map-status: %q is mapped twice: case does not matter", value)
		}
		folded[value] = status
	}
	return folded, nil
}

// mapStatus applies Options.Statuses to the current row.
func (p *parser) mapStatus(v *values) error {
	if len(p.Statuses) == 0 {
		return nil
	}
	if p.sources[fieldStatus] == "" {
		return errors.New("--map-status needs a status column: name it with --column status=NAME")
	}
	status, found := p.Statuses[strings.ToLower(v[fieldStatus])]
	if !found && v[fieldStatus] != "" {
		status, found = p.Statuses[otherStatus]
	}
	if status == skipStatus {
		return errSkipped
	}
	if found {
		v[fieldStatus] = status
	}
	return nil
}
