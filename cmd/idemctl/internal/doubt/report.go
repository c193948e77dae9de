package doubt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// NamedLines is how many lines an error names for each kind of doubt.
const NamedLines = 20

// Report collects the doubts about one file in bounded memory. The zero value accepts no kind.
// It is not safe for concurrent use.
type Report struct {
	AsIs AsIs

	findings []finding
	done     Doubt // the first about a key that is done, if its Key is set
}

// finding is the doubts of one kind.
type finding struct {
	first   Doubt
	repeats bool  // as in some Doubt
	lines   []int // sorted; at most one more than NamedLines
}

// Add records the doubts whose kinds are not accepted.
func (r *Report) Add(doubts ...Doubt) {
	for _, d := range doubts {
		if r.AsIs.Has(d.Kind) {
			continue
		}
		i := slices.IndexFunc(r.findings, func(f finding) bool { return f.first.Kind == d.Kind })
		if i < 0 {
			i, r.findings = len(r.findings), append(r.findings, finding{first: d})
		}
		r.findings[i].add(d)
	}
}

// Done records the doubts about the values of an item that is done under exactly its key. They are
// no error, but a user who is told to clean the file must learn that this key has to stay.
func (r *Report) Done(doubts ...Doubt) {
	for _, d := range doubts {
		if r.done.Key == "" {
			r.done = d
		}
	}
}

// Err returns an *Error for the doubts so far, or nil.
func (r *Report) Err() error {
	if r.findings == nil {
		return nil
	}
	return &Error{Messages: r.Messages()}
}

// Messages returns one message for each kind of doubt so far.
func (r *Report) Messages() (messages []string) {
	for _, f := range r.findings {
		messages = append(messages, f.describe()+": "+r.advise(f))
	}
	return messages
}

func (r *Report) advise(f finding) string {
	fix, accept := f.first.Fix, fmt.Sprintf("pass --as-is %s to accept it", f.first.Kind)
	if f.first.Kind == Code {
		accept = "pass --as-is code to run it as code, which can do other work than you mean"
	}
	protects := r.done.Key != "" && (f.first.Kind.OfValue() || f.first.Key != "")
	if protects {
		fix = fmt.Sprintf("correct only these lines, because line %d is done under the key %.60q, "+
			"and cleaning that key would run it again", r.done.Line, r.done.Key)
	}
	switch {
	case f.repeats:
		return fmt.Sprintf("%s (--as-is %s would repeat work that is done under the corrected key)",
			fix, f.first.Kind)
	case protects:
		return accept + ", or " + fix
	case fix == "":
		return accept
	}
	return fix + ", or " + accept
}

func (f *finding) add(d Doubt) {
	f.repeats = f.repeats || d.Repeats
	at, known := slices.BinarySearch(f.lines, d.Line)
	if known || at > NamedLines {
		return
	}
	if at == 0 {
		f.first = d
	}
	f.lines = slices.Insert(f.lines, at, d.Line)
	f.lines = f.lines[:min(len(f.lines), NamedLines+1)]
}

// describe returns the cause in the first line, and the numbers of the others.
func (f *finding) describe() string {
	text := f.first.Cause
	if f.first.Line > 0 {
		text = fmt.Sprintf("line %d: %s", f.first.Line, text)
	}
	var others []string
	for _, line := range f.lines[1:min(len(f.lines), NamedLines)] {
		others = append(others, strconv.Itoa(line))
	}
	switch list := strings.Join(others, ", "); {
	case len(f.lines) > NamedLines:
		return text + " (also lines " + list + " and more)"
	case len(others) > 1:
		return text + " (also lines " + list + ")"
	case len(others) == 1:
		return text + " (also line " + list + ")"
	}
	return text
}

// Error is the rejection of a file.
type Error struct {
	Messages []string // one for each kind of doubt, with its lines, its cause and its remedies
}

// Error implements error.
func (e *Error) Error() string { return strings.Join(e.Messages, "; ") }
