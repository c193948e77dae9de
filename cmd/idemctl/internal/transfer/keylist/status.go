package keylist

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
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

// doubtOfCode returns the doubt about an HTTP status that is not a final answer, or "".
func doubtOfCode(code string) doubt.Kind {
	switch code {
	case "429", "503":
		return doubtRetry
	case "408", "504":
		return doubtTimeout
	}
	return ""
}

// doubtFinal doubts an HTTP status that would be replayed although it is not a final answer.
func (p *parser) doubtFinal(code string) {
	switch kind := doubtOfCode(code); {
	case p.Statuses[code] != "":
	case kind == doubtRetry:
		p.raise(kind, "the HTTP status "+code+" asks for a retry, but would be final except on a webhook route",
			"pass --map-status 429=skip,503=skip to let such keys run again")
	case kind == doubtTimeout:
		p.raise(kind, "the HTTP status "+code+" is a timeout, whose outcome is unknown, but would be final",
			"pass --map-status 408=processing,504=processing to resolve such keys later")
	}
}

// checkStatusColumn rejects Options.Statuses if the current row has no column to which they apply.
func (p *parser) checkStatusColumn() error {
	if p.sources[fieldStatus] != "" {
		return nil
	}
	for value := range p.Statuses {
		if !p.hasOutcome || doubtOfCode(value) == "" {
			return errors.New("--map-status needs a status column: name it with --column status=NAME")
		}
	}
	return nil
}

// mapStatus applies Options.Statuses to the current row. An HTTP status that is not a final answer
// takes precedence over the status column.
func (p *parser) mapStatus(v *values) error {
	if err := p.checkStatusColumn(); err != nil {
		return err
	}
	value := v[fieldStatus]
	if code := v[fieldCode]; doubtOfCode(code) != "" && p.Statuses[code] != "" {
		value = code
	}
	status, found := p.Statuses[strings.ToLower(value)]
	if !found && value != "" {
		p.suspect(doubt.OfCell(p.line, value)...)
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
