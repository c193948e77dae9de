package report

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// subject is what stats or a report covers. The zero value is the whole store, without any output of commands.
type subject struct {
	filter    records.Filter
	lastLines bool
	// linesImplied reports that a terminal set lastLines, so that hints need no flag for it.
	linesImplied bool
	// unmatched keeps the calls of scopes without a selected record. A report omits them, because it may be handed to one tenant.
	unmatched bool
	// forPage masks the URLs in keys, because an HTML report is made to be passed on.
	forPage bool
}

func (s *subject) addFlags(a *app.App, cmd *cobra.Command) {
	s.filter.AddFlags(a, cmd)
	cmd.Flags().BoolVar(&s.lastLines, "show-stderr", false, "group failed commands by the last line of their standard error, and show it")
}

// narrowed reports whether a filter applies.
func (s *subject) narrowed() bool { return !s.filter.Empty() }

// listHint is the command that lists the covered records that are in one of the states.
func (s *subject) listHint(a *app.App, flags string, states ...string) string {
	f := s.hintFilter()
	if len(f.States) > 0 {
		states = slices.DeleteFunc(states, func(state string) bool { return !slices.Contains(f.States, state) })
	}
	f.States = states
	return a.Hint(strings.TrimSpace("ls " + render.Printable(f.String()) + " " + flags))
}

func (s *subject) fullReportHint(a *app.App) string {
	command := "report --full "
	if s.lastLines && !s.linesImplied {
		command += "--show-stderr "
	}
	f := s.hintFilter()
	return a.Hint(strings.TrimSpace(command + render.Printable(f.String())))
}

// ignoredByCalls returns the conditions that the history cannot apply: it counts only by scope and hour.
func (s *subject) ignoredByCalls() []selector.Condition {
	return slices.DeleteFunc(s.filter.Conditions(), func(c selector.Condition) bool {
		_, id, _ := strings.Cut(c.Value, "/")
		return c.Name == "scope" || c.Name == "since" || c.Name == "prefix" && id == ""
	})
}

// countsCalls reports whether the calls of a scope of the history are shown.
func (s *statistics) countsCalls(scope string) bool {
	switch {
	case !s.unmatched:
		return s.Selected(scope)
	case scope == idem.OtherScopes:
		return s.filter.Scope == "" && s.filter.Prefix == ""
	}
	return s.filter.CoversScope(scope)
}

// narrowHistory keeps the hours and scopes that the filter covers. The summary must be complete.
func (s *statistics) narrowHistory() {
	if !s.filter.Since.IsZero() {
		since := s.offset().Cutoff(s.filter.Since).Ago(s.now())
		s.history = slices.DeleteFunc(s.history, func(h idem.HourCounts) bool { return !h.Hour.Add(time.Hour).After(since) })
	}
	if s.countsCalls(idem.OtherScopes) { // no scope is omitted
		return
	}
	for i, all := range s.history {
		hour := idem.HourCounts{Hour: all.Hour, Scopes: map[string]idem.CallCounts{}}
		for name, counts := range all.Scopes {
			if s.countsCalls(name) {
				hour.Scopes[name] = counts
				hour.Add(counts)
			}
		}
		rest := all.Scopes[idem.OtherScopes]
		s.callsIncomplete = s.callsIncomplete || rest.Calls() > 0 || len(all.Scopes) == 0 && all.Calls() > 0
		s.history[i] = hour
	}
}

// caveats returns a sentence for each way in which the call counts differ from the selection.
func (s *statistics) caveats() (sentences []string) {
	if s.calls().Sum.Calls() == 0 && !s.callsIncomplete {
		return nil
	}
	var flags []string
	for _, c := range s.ignoredByCalls() {
		flags = append(flags, "--"+c.Flag())
	}
	if len(flags) > 0 {
		sentences = append(sentences, "Call counts and replay rates ignore "+strings.Join(flags, ", ")+": calls are counted only by scope and hour.")
	}
	if !s.filter.Since.IsZero() {
		sentences = append(sentences, "Call counts begin with the full hour that contains --since.")
	}
	if s.callsIncomplete {
		sentences = append(sentences, "Call counts may be too low: in some hours, scopes with few calls were not counted separately.")
	}
	return sentences
}

// selectionJSON describes the filter of stats or a report; docs/json.md describes it.
type selectionJSON struct {
	Filters         map[string]string `json:"filters"`
	CallsIgnore     []string          `json:"calls_ignore"`
	CallsIncomplete bool              `json:"calls_incomplete"`
	WholeStore      []string          `json:"whole_store"`
}

func newSelectionJSON(s *statistics) *selectionJSON {
	if !s.narrowed() {
		return nil
	}
	j := &selectionJSON{Filters: map[string]string{}, CallsIgnore: []string{}, CallsIncomplete: s.callsIncomplete, WholeStore: []string{"file"}}
	for _, c := range s.filter.Conditions() {
		j.Filters[c.Name] = c.Value
	}
	for _, c := range s.ignoredByCalls() {
		j.CallsIgnore = append(j.CallsIgnore, c.Name)
	}
	return j
}
