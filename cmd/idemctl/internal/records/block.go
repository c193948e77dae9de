package records

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// Block is the record as labelled lines. What is not there is left out. format says how the value is shown: "auto", "hex" or
// "base64", else by its size and hash.
func Block(e *Entry, pr app.Printer, now time.Time, format string) *app.Block {
	b := app.NewBlock(pr, now)
	b.Add("Key", render.Bold.Text(e.Key.String()))
	b.Line("Label", e.Label)
	b.Add("State", stateLine(e, now))
	b.Line("Next call", waitText(e, pr, now)+nextCallText(e, pr, now))
	b.Line("Kind", e.Kind)
	b.Line("Attempt", fmt.Sprint(e.Attempt))
	b.Moment("Created", e.CreatedAt)
	if e.Attempt > 1 {
		b.Moment("Started", e.StartedAt)
	}
	b.Line(endLabel(e), pr.Moment(e.UpdatedAt, now)+tookText(e))
	b.Moment("Lease", e.LeaseUntil)
	b.Moment("Expires", e.ExpiresAt)
	b.Line("Grace", graceText(e))
	b.Line("Owner", shown.Owner(&e.Record))
	b.Line("Trace", e.TraceID)
	b.Line("Fingerprint", fingerprintText(e.Fingerprint))
	if e.Mismatches > 0 {
		b.Add("Mismatches", render.Yellow.Text(fmt.Sprintf("%s (distinct inputs: about %d)", human.Count(int64(e.Mismatches)), e.DistinctMismatches)))
	}
	b.Line("Replays", replaysText(e, pr, now))
	b.Line("Steps", stepsText(e))
	b.Add("Value", valueCell(e, format))
	addErrors(b, e, pr, now)
	b.Line("Note", e.Note)
	b.Line("Released", e.Released)
	b.Line("Version", fmt.Sprint(e.Version))
	b.Add("Size", render.BytesCell(int64(e.Size)))
	if e.Detail != nil {
		addDetail(b, e.Detail, func(t time.Time) string { return pr.Moment(t, now) }, format == "auto")
	}
	return b
}

// addDetail adds the lines of a detail. content says whether to show what it holds, where otherwise only the size is told.
func addDetail(b *app.Block, d *kinds.Detail, moment func(time.Time) string, content bool) {
	for _, line := range d.Lines {
		size, isSize := kinds.Bytes(0), false
		if len(line.Args) == 1 && line.Text == "%v" {
			size, isSize = line.Args[0].(kinds.Bytes)
		}
		switch {
		case isSize && content && len(d.Content) > 0:
			label := line.Label
			for text := range strings.SplitSeq(contentText(d.Content), "\n") {
				b.Add(label, render.Text(text))
				label = ""
			}
		case isSize:
			b.Add(line.Label, render.BytesCell(int64(size)))
		default:
			b.Line(line.Label, line.Write(moment, human.Bytes))
		}
	}
}

func contentText(content []byte) string {
	var indented bytes.Buffer
	switch {
	case json.Indent(&indented, content, "", "  ") == nil:
		return strings.TrimRight(indented.String(), "\n")
	case IsBinary(content):
		return hex.EncodeToString(content)
	}
	return strings.TrimRight(string(content), "\n")
}

// stateLine explains a kept failure on a terminal. A pipe gets the name that --state selects.
func stateLine(e *Entry, now time.Time) render.Cell {
	cell := StateStyle(e.State).Text(stateText(e, now))
	if summary.RetryableFailure(&e.Record, e.State) {
		cell.Text, cell.Piped = cell.Text+": it failed", cell.Text
		if !shown.Periodic(&e.Record) && shown.RetryAt(&e.Record, now).IsZero() { // otherwise the line "Next call" explains
			cell.Text += ", and the next call retries it"
		}
	}
	return cell
}

func stateText(e *Entry, now time.Time) string {
	switch {
	case e.Record.State != idem.Processing || e.NextCall() == "":
		return e.State
	case e.OwnerAlive != nil && !*e.OwnerAlive:
		return e.State + ": its owner is gone"
	}
	return e.State + ": its lease expired " + human.Age(e.Overdue(now))
}

func endLabel(e *Entry) string {
	_, settled := e.Settled()
	switch {
	case e.Record.State == idem.Processing:
		return "Renewed"
	case settled:
		return "Settled"
	case !kind.StandsForWork(e.BuiltinKind()):
		return "Updated"
	}
	return "Finished"
}

func tookText(e *Entry) string {
	took, known := summary.Took(&e.Record)
	if !known {
		return ""
	}
	return ", took " + human.Age(took)
}

func fingerprintText(fp idem.Fingerprint) string {
	if fp.IsZero() {
		return "none: the key alone identifies the request"
	}
	return fp.String() + " of " + strings.Join(fp.Names(), ", ")
}

func replaysText(e *Entry, pr app.Printer, now time.Time) string {
	text := human.Count(int64(e.Replays))
	if !e.LastReplayAt.IsZero() {
		text += ", last " + pr.Time(e.LastReplayAt, now)
	}
	return text
}

func stepsText(e *Entry) string {
	if len(e.Steps) == 0 {
		return ""
	}
	names := make([]string, len(e.Steps))
	for i, s := range e.Steps {
		names[i] = s.Name
	}
	text := strings.Join(names, ", ") + " finished"
	if e.Resume {
		text += "; the next call continues"
	}
	return text
}

// valueCell describes the value, or shows it where --format asks for it.
func valueCell(e *Entry, format string) render.Cell {
	shownBelow := e.Detail != nil && e.Detail.Content != nil // in a way that people can read
	switch {
	case e.ValueOmitted == 1: // it could not be encoded, or is not known
		return render.Text("not kept")
	case e.ValueOmitted > 0:
		return render.Text(fmt.Sprintf("not kept: %s", human.Bytes(e.ValueOmitted)))
	case e.Value == nil:
		return render.Text("none")
	case format == "hex", format == "auto" && !shownBelow && IsBinary(e.Value):
		return render.Text(hex.EncodeToString(e.Value))
	case format == "base64":
		return render.Text(base64.StdEncoding.EncodeToString(e.Value))
	case format == "auto" && !shownBelow:
		return render.Text(string(e.Value))
	}
	exact := fmt.Sprintf("%s, sha256:%x", human.Bytes(int64(len(e.Value))), sha256.Sum256(e.Value))
	if e.BuiltinKind() == runlog.Kind {
		return render.Cell{Text: exact + " (--run-output prints what it printed)", Piped: exact}
	}
	return render.Text(exact)
}

// IsBinary reports whether printing the value could disturb a terminal.
func IsBinary(value []byte) bool {
	control := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\n\r\t", r) }
	return !utf8.Valid(value) || bytes.IndexFunc(value, control) >= 0
}
