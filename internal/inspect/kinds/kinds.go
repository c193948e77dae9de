package kinds

import (
	"errors"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// describer is how the records of one kind are described.
type describer struct {
	name     string
	what     string // that has such a value
	describe func(f *shown.Found, now time.Time, d *Detail) error
}

var all = []describer{
	{name: kind.Func},
	{kind.HTTP, "a stored response", describeResponse},
	{kind.HTTPChunk, "a response", func(f *shown.Found, _ time.Time, d *Detail) error {
		d.AddPart(f, "Body", "a response body")
		return nil
	}},
	{kind.Intent, "an intent", describeIntent},
	{kind.Token, "a token", describeToken},
	{kind.Lock, "a lock", describeLock},
	{kind.Debounce, "a name", describeDebounce},
	{kind.FSM, "a state machine", describeInstance},
	{kind.Table, "a row", describeRow},
	{kind.TableUnique, "a unique column", describeRow},
	{kind.Inbox, "a message", describeMessage},
	{name: kind.Imported},
	{kind.EachCommand, "a batch", func(f *shown.Found, _ time.Time, d *Detail) error {
		d.Brief, d.Members["scope"] = "command of a batch", f.Key.ID
		if f.Fingerprint.IsZero() {
			d.Brief = "list of a batch"
			d.Add("Purpose", "not an item: it has the size of the list that a program's batch was given for scope %s", f.Key.ID)
			return nil
		}
		d.Add("Purpose", "not an item: idemctl each uses it to detect a changed command in scope %s", f.Key.ID)
		return nil
	}},
}

// Names are those of the kinds that the packages of this module write.
func Names() []string {
	names := make([]string, len(all))
	for i, k := range all {
		names[i] = k.name
	}
	return names
}

// Describe returns the detail of a record at a time of its store, or nil if there is nothing to tell beside what every record
// has. A value that cannot be read is no error: the rest of the record still helps.
func Describe(f *shown.Found, now time.Time, offset shown.ClockOffset) *Detail {
	for _, k := range all {
		if k.name != f.Kind || k.describe == nil || !Describable(f) {
			continue
		}
		d := Detail{Members: make(map[string]any), offset: offset}
		if k.describe(f, now, &d) != nil {
			d = Unreadable(k.what)
		}
		if d.Lines != nil {
			return &d
		}
	}
	return nil
}

// Describable reports whether a record is readable and not known to be an application's key. For a record that stores no
// recovery, its value decides; a lock has none.
func Describable(f *shown.Found) bool {
	return f.Damage == nil && (f.BuiltinKind() == f.Kind || f.OnInterrupted == 0 && f.Kind != kind.Lock)
}

// choose returns yes or no.
func choose(is bool, yes, no string) string {
	if is {
		return yes
	}
	return no
}

// optional is null in JSON for an empty text.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// describeResponse leaves the headers out but for one: they may hold cookies.
func describeResponse(f *shown.Found, _ time.Time, d *Detail) error {
	if f.Value == nil {
		return nil
	}
	var r idemhttp.Response
	if err := r.UnmarshalBinary(f.Value); err != nil {
		return err
	}
	size := Bytes(r.Length)
	if r.Omitted == idemhttp.Kept {
		size = Bytes(len(r.Body))
	}
	contentType := r.Header.Get("Content-Type")
	d.Brief = strconv.Itoa(r.Status)
	d.Members = map[string]any{
		"status": r.Status, "content_type": optional(contentType), "body": r.Omitted.String(), "body_bytes": size, "chunks": r.Chunks,
	}
	d.Add("Status", "%d", r.Status)
	if contentType != "" {
		d.Add("Content type", "%s", contentType)
	}
	switch r.Omitted {
	case idemhttp.Kept:
		d.Content = r.Body
		d.Add("Body", "%v", size)
	case idemhttp.TooLarge:
		d.Add("Body", "not kept: %v were sent, too much to store or at a time when it could not be stored", size)
	case idemhttp.CutShort:
		d.Add("Body", "not kept: the handler's time was over before it was complete, %v", size)
	case idemhttp.Hijacked:
		d.Add("Body", "not kept: the handler took the connection over")
	case idemhttp.Withheld:
		d.Add("Body", "not kept: it was erased, or bodies are not stored here; %v were sent", size)
	case idemhttp.InChunks:
		d.Add("Body", "%v in %d %s of its own", size, r.Chunks, choose(r.Chunks == 1, "record", "records"))
	}
	return nil
}

// AddPart describes a part of something that is too large for one record. label is for the part's size.
func (d *Detail) AddPart(f *shown.Found, label, of string) {
	size := Bytes(len(f.Value))
	d.Members = map[string]any{"part": nil, "set": nil, "body_bytes": size}
	if version, n, ok := result.ParseChunkKey(f.Key); ok {
		d.Brief = "part " + strconv.Itoa(n+1)
		d.Members["part"], d.Members["set"] = n+1, version
		d.Add("Part", "%d of %s, from the attempt of version %d", n+1, of, version)
	} else {
		d.Add("Part", "of %s", of)
	}
	d.Add(label, "%v", size)
}

// describeIntent keeps the key that an intent sends to itself: who has it can ask the server for the answer.
func describeIntent(f *shown.Found, _ time.Time, d *Detail) error {
	if len(f.Value) == 0 {
		return errors.New("it has no key")
	}
	open := f.Record.State == idem.Processing
	d.Brief, d.Members["open"] = choose(open, "open", "not open"), open
	d.Add("Intent", "%s", choose(open, "open", "not open: it was resolved manually"))
	return nil
}

func describeToken(f *shown.Found, now time.Time, d *Detail) error {
	s, err := token.Describe(f.Record, now)
	d.Brief = s.State.String()
	d.Members = map[string]any{"state": d.Brief, "expires_at": d.date(s.ExpiresAt), "used_at": d.date(s.UsedAt), "bound": s.Bound}
	switch s.State {
	case token.Open:
		d.Add("Token", "open until %v", s.ExpiresAt)
	case token.Used:
		d.Add("Token", "used at %v", s.UsedAt)
	case token.Expired:
		d.Add("Token", "expired at %v", s.ExpiresAt)
	}
	d.Add("Subject", "%s", choose(s.Bound, "bound to one", "none"))
	return err
}

func describeLock(f *shown.Found, _ time.Time, d *Detail) error {
	s, err := lock.Describe(f.Record)
	held := f.State == idem.Processing.String()
	d.Brief = choose(held, "held", "free")
	d.Members = map[string]any{"held": held, "since": d.date(s.Since), "fence": nil}
	d.Add("Lock", choose(held, "held since %v", "free: its last holder, since %v, is gone or has lost it"), s.Since)
	if s.Fence != 0 {
		d.Members["fence"] = s.Fence
		d.Add("Fence", "%d", s.Fence)
	}
	return err
}

func describeDebounce(f *shown.Found, now time.Time, d *Detail) error {
	active := now.Before(f.ExpiresAt)
	d.Brief = choose(active, "refused", "let through")
	d.Members = map[string]any{"active": active, "until": d.date(f.ExpiresAt)}
	d.Add("Debounce", choose(active, "refused until %v", "let through again since %v"), f.ExpiresAt)
	return nil
}

func describeMessage(f *shown.Found, _ time.Time, d *Detail) error {
	d.Brief, d.Members["handled_at"] = "not handled", nil
	if !f.Record.State.Finished() {
		d.Add("Message", "not known to be handled")
		return nil
	}
	d.Brief, d.Members["handled_at"] = "handled", d.date(f.UpdatedAt)
	d.Add("Message", "handled at %v", f.UpdatedAt)
	return nil
}

func describeRow(f *shown.Found, _ time.Time, d *Detail) error {
	s, err := table.Describe(f.Record)
	switch {
	case err != nil:
	case s.Column != "":
		d.Brief, d.Members = s.Row.String(), map[string]any{"column": s.Column, "row": s.Row.String()}
		d.Add("Column", "%s", s.Column)
		d.Add("Row", "%s", d.Brief)
	case s.Version == 0:
		d.Brief, d.Members = "no row yet", map[string]any{"version": nil, "row_bytes": 0, "pending": true}
		d.Add("Row", "none yet: its insert is under way")
	default:
		d.Brief, d.Content = "version "+strconv.FormatUint(s.Version, 10), s.Value
		d.Members = map[string]any{"version": s.Version, "row_bytes": len(s.Value), "pending": s.Pending}
		d.Add("Row version", "%d", s.Version)
		if s.Pending {
			d.Add("Change", "under way")
		}
		d.Add("Row", "%v", Bytes(len(s.Value)))
	}
	return err
}

// transition is one of an instance. Of what the caller gave only the size is told.
type transition struct {
	From         string  `json:"from"`
	To           string  `json:"to"`
	At           *string `json:"at"`
	TraceID      *string `json:"trace_id"`
	PayloadBytes int     `json:"payload_bytes"`
}

func describeInstance(f *shown.Found, _ time.Time, d *Detail) error {
	in, err := fsm.Describe(f.Record)
	history := make([]transition, len(in.History))
	d.Brief = in.State
	d.Members = map[string]any{
		"state": in.State, "definition": in.Definition, "history": history, "dropped": in.Dropped, "passed": append([]string{}, in.Passed...),
	}
	d.Add("In state", "%s", in.State)
	d.Add("Definition", "%s", in.Definition)
	if in.Dropped > 0 {
		d.Add("Not kept", "the first %d %s", in.Dropped, choose(in.Dropped == 1, "transition", "transitions"))
	}
	for i, s := range in.History {
		history[i] = transition{s.From, s.To, d.date(s.At), optional(s.TraceID), len(s.Payload)}
		text, args := "%s → %s", []any{s.From, s.To}
		add := func(is bool, more string, arg any) {
			if is {
				text, args = text+more, append(args, arg)
			}
		}
		add(!s.At.IsZero(), ", %v", s.At)
		add(s.TraceID != "", ", trace %s", s.TraceID)
		add(len(s.Payload) > 0, ", payload %v", Bytes(len(s.Payload)))
		d.Add("Step "+strconv.Itoa(in.Dropped+i+1), text, args...)
	}
	return err
}
