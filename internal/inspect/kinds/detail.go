package kinds

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// This file says what the records of this module's packages hold, in words for people and in members for programs. Each
// package knows its own format and describes it; here is only how that reads.

// Detail is what a record holds beside what every record has: states, times and sizes, never content.
type Detail struct {
	// Brief is a word or two for a list.
	Brief string
	// Lines are for people, Members for programs.
	Lines   []Line
	Members map[string]any
	// Content is the row of a table or the body of a response, whose line tells its size. It is for those who may see values.
	Content []byte

	offset shown.ClockOffset
}

// date returns a store time as a member. Lines keep store times, which their medium converts.
func (d *Detail) date(t time.Time) *string { return admin.Time(d.offset.Wall(t)) }

// Bytes is a size.
type Bytes int64

// Line is a line with a label.
type Line struct {
	Label string
	// Text has a verb for each of Args. A time.Time and Bytes are written in the way of the medium.
	Text string
	Args []any
}

// Write returns the text with the times and sizes as the two functions write them.
func (l Line) Write(moment func(time.Time) string, size func(int64) string) string {
	args := make([]any, len(l.Args))
	for i, arg := range l.Args {
		switch arg := arg.(type) {
		case time.Time:
			args[i] = moment(arg)
		case Bytes:
			args[i] = size(int64(arg))
		default:
			args[i] = arg
		}
	}
	return fmt.Sprintf(l.Text, args...)
}

// MarshalJSON returns the members.
func (d *Detail) MarshalJSON() ([]byte, error) { return json.Marshal(d.Members) }

// Add adds a line.
func (d *Detail) Add(label, text string, args ...any) {
	d.Lines = append(d.Lines, Line{label, text, args})
}

// Unreadable is the detail of a value that is not what its kind's package writes, which is what. It says no more: the errors
// of decoders quote the value, and that may be private.
func Unreadable(what string) Detail {
	problem := "the value is not that of " + what
	d := Detail{Brief: "unreadable", Members: map[string]any{"problem": problem}}
	d.Add("Detail", "unreadable: %s", problem)
	return d
}
