package summary

import (
	"cmp"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/runvalue"
)

const (
	// listedErrors is how many groups of errors are listed.
	listedErrors = 10
	// trackedErrors is how many are counted at a time. Beyond that the rarer half is forgotten, so that counts become lower bounds.
	trackedErrors = 256
)

// PublicError returns the error of a record without any output of its command, for readers who may not see results.
func PublicError(rec *idem.Record) string {
	public, _ := runvalue.SplitError(rec)
	return public
}

// FullError returns the error of a record for display, with the last line of its command's standard error.
func FullError(rec *idem.Record) string { return withLine(runvalue.SplitError(rec)) }

func withLine(public, lastLine string) string {
	if lastLine == "" {
		return public
	}
	return public + ": " + lastLine
}

// Causes groups failed and interrupted keys by their errors, in constant memory.
type Causes struct {
	// Errors are the most frequent, and OtherErrors counts the remaining keys. Both are valid once the counting has ended.
	Errors      []*ErrorGroup `json:"errors"`
	OtherErrors int64         `json:"other_errors"`
	// LastLines also groups commands by the last line of their standard error, which may be private.
	LastLines bool `json:"-"`

	groups map[groupKey]*ErrorGroup
}

// ErrorGroup counts the keys that have the same state and error.
type ErrorGroup struct {
	State     string `json:"state"`               // "failed" or "interrupted"
	Error     string `json:"error"`               // see Cause
	LastLine  string `json:"last_line,omitempty"` // see Causes.LastLines
	Count     int64  `json:"count"`
	Retryable int64  `json:"retryable"`
	Example   string `json:"example"` // a key
}

type groupKey struct{ state, cause, lastLine string }

// Text returns the error for display.
func (g *ErrorGroup) Text() string { return withLine(g.Error, g.LastLine) }

// outcome is "failed" or "interrupted" for a record that has a Cause, and otherwise "".
func outcome(r *idem.Record, state string) string {
	switch {
	case state == "failed", RetryableFailure(r, state):
		return "failed"
	case state == "interrupted", state == "retryable":
		return "interrupted"
	}
	return ""
}

func (c *Causes) add(r *idem.Record, state string, ownerAlive *bool) {
	key := groupKey{state: outcome(r, state)}
	if key.state == "" {
		return
	}
	if key.cause = Cause(r, state, ownerAlive); c.LastLines {
		_, key.lastLine = runvalue.SplitError(r)
	}
	g := c.groups[key]
	if g == nil {
		if c.groups == nil {
			c.groups = make(map[groupKey]*ErrorGroup)
		}
		if len(c.Errors) == trackedErrors {
			c.keep(trackedErrors / 2)
		}
		g = &ErrorGroup{State: key.state, Error: key.cause, LastLine: key.lastLine, Example: r.Key.String()}
		c.groups[key], c.Errors = g, append(c.Errors, g)
	}
	if g.Count++; state == "retryable" {
		g.Retryable++
	}
}

// keep sorts the groups and keeps the n largest.
func (c *Causes) keep(n int) {
	slices.SortStableFunc(c.Errors, func(x, y *ErrorGroup) int { return cmp.Compare(y.Count, x.Count) })
	n = min(n, len(c.Errors))
	for _, g := range c.Errors[n:] {
		c.OtherErrors += g.Count
		delete(c.groups, groupKey{g.State, g.Error, g.LastLine})
	}
	c.Errors = append([]*ErrorGroup{}, c.Errors[:n]...)
}

func (c *Causes) finish() {
	c.keep(listedErrors)
	c.groups = nil
}
