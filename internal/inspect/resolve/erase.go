package resolve

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/result"
)

// These texts replace what Erase removes.
const (
	erasedError  = "its error was erased"
	erasedReason = "its reason was erased"
)

// Erasable reports whether rec is a key whose content neither a later attempt nor an operator
// needs: it has finished, or has failed without finished steps and may be retried.
func Erasable(rec *idem.Record) bool {
	e := kind.Of(rec.BuiltinKind())
	ended := rec.State.Finished() || rec.Resume && len(rec.Steps) == 0
	return e.Role == kind.Key && !e.Unlisted && ended
}

// Erase removes the result, label, errors, steps and reason of a previewed record, and keeps what
// decides the next call. It writes nothing if the record has none of them, and leaves its chunks to
// a sweep. It fails as Target.Load does, also for a record that is not Erasable.
func Erase(ctx context.Context, s idem.Store, t Target) error {
	rec, err := t.Load(ctx, s)
	if err != nil {
		return err
	}
	if !Erasable(&rec) {
		return idem.ErrConflict
	}
	next := rec // its grace period follows from its expiry, so both stay
	if err := eraseValue(&next); err != nil {
		return err
	}
	if rec.Error != "" && rec.Error != note.MarkedPending {
		next.Error = erasedError
	}
	next.Note, next.Steps, next.Label = erasedNote(&rec), nil, ""
	next.Failures = erasedFailures(rec.Failures)
	sameTexts := next.Error == rec.Error && next.Note == rec.Note && next.Failures == rec.Failures
	if len(rec.Steps) == 0 && rec.Label == "" && sameTexts && bytes.Equal(next.Value, rec.Value) {
		return nil
	}
	_, err = s.Swap(ctx, t.Version, next)
	return err
}

// erasedFailures returns a copy of h without its last error, or h itself if it has none.
func erasedFailures(h *idem.FailureHistory) *idem.FailureHistory {
	if h == nil || h.LastError == "" || h.LastError == erasedError {
		return h
	}
	erased := *h
	erased.LastError = erasedError
	return &erased
}

// erasedNote returns the note without an operator's reason. Other notes have no free text, and
// that of an import holds its status.
func erasedNote(rec *idem.Record) string {
	text := note.UnmarkRespelled(rec.Note)
	reason, resolved := note.Reason(text)
	switch {
	case !resolved:
		return rec.Note
	case len(rec.Steps) > 0:
		text = "" // a resolved key can be released, which would now repeat its steps
	default:
		signature := strings.TrimPrefix(reason, note.Unsigned(reason))
		text = strings.TrimSuffix(text, reason) + erasedReason + signature
	}
	if note.IsRespelled(rec.Note) {
		return note.MarkRespelled(text)
	}
	return text
}

// eraseValue reduces the value to the part that distinguishes a success from a failure.
func eraseValue(rec *idem.Record) error {
	builtin, value := rec.BuiltinKind(), rec.Value
	if len(value) == 0 || builtin == kind.Inbox && string(value) == "{}" {
		return nil
	}
	status, err := statusOnly(rec)
	if err != nil {
		return err
	}
	rec.Value = status
	switch {
	case bytes.Equal(status, value):
	case rec.Imported(): // 1 marks a key that was imported without a result, and replays an empty one
		rec.ValueOmitted = max(int64(len(value)), 2)
	case status == nil, builtin != rec.Kind: // an application must not take the status for its value
		rec.ValueOmitted = 1
	}
	return nil
}

// statusOnly returns a value with only the exit code or the status of rec, or nil if it has none.
func statusOnly(rec *idem.Record) ([]byte, error) {
	if res, ok := result.OfCommand(rec); ok {
		res.NotKept += res.OutputBytes()
		res.Chunks, res.Stored, res.End = nil, nil, nil
		return json.Marshal(res)
	}
	switch {
	case rec.BuiltinKind() == kind.RPC:
		return replyStatus(rec.Value), nil
	case rec.Kind == kind.HTTP, rec.Imported(): // an imported key can be resolved with a response
		return responseStatus(rec)
	}
	return nil, nil
}

func responseStatus(rec *idem.Record) ([]byte, error) {
	var r idemhttp.Response
	isResponse := r.UnmarshalBinary(rec.Value) == nil
	switch {
	case !isResponse:
		return nil, nil
	case r.Omitted == idemhttp.Kept && len(r.Body) == 0 && len(r.Header) == 0:
		return rec.Value, nil
	case rec.State == idem.Failed && r.Status < http.StatusBadRequest:
		return nil, nil // clients and webhook routes would take this status alone for a success
	}
	length := max(r.Length, int64(len(r.Body)))
	return idemhttp.Response{Status: r.Status, Omitted: idemhttp.Withheld, Length: length}.MarshalBinary()
}

// replyStatus returns an idemrpc.Reply with only the error code of value, or nil if that has none.
// It spells out the protobuf encoding, because this module does not link that library.
func replyStatus(value []byte) []byte {
	const (
		head       = "\x08\x01\x12" // the reply's format, and the tag of its google.rpc.Status
		codeTag    = 0x08
		messageTag = 0x12
	)
	rest, failed := bytes.CutPrefix(value, []byte(head))
	size, n := binary.Uvarint(rest)
	if !failed || n <= 0 || size == 0 || !bytes.HasPrefix(rest[n:], []byte{codeTag}) {
		return nil
	}
	code, _ := binary.Uvarint(rest[n+1:])
	if code == 0 {
		return nil
	}
	status := binary.AppendUvarint([]byte{codeTag}, code)
	status = append(append(status, messageTag, byte(len(erasedError))), erasedError...)
	return append(binary.AppendUvarint([]byte(head), uint64(len(status))), status...)
}
