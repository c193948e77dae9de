package resolve

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/result"
)

// MisfitError is why a resolution does not fit a record. It matches idem.ErrInvalidInput.
type MisfitError string

func (e MisfitError) Error() string { return string(e) }

// Is reports whether target is idem.ErrInvalidInput.
func (MisfitError) Is(target error) bool { return target == idem.ErrInvalidInput }

// Callers may restate these in terms of their flags or fields.
const (
	ErrNotHTTP    MisfitError = "a status and headers are only for the key of an HTTP request"
	ErrNoStatus   MisfitError = "a response needs a status"
	ErrNotJSON    MisfitError = "the result is not JSON, which Do requires"
	ErrHasNoValue MisfitError = "a handled message has no value"
)

// stored returns the value that duplicates of rec are answered from, or nil if there is none.
func (r *Resolution) stored(ctx context.Context, rec *idem.Record) ([]byte, error) {
	builtin, done := rec.BuiltinKind(), r.Outcome == Completed
	response := r.Status != 0 || len(r.Header) > 0
	text := r.Value
	if !done {
		text = []byte(human.MaskURLs(r.Message))
	}
	switch {
	case response && rec.Kind != kind.HTTP && !rec.Imported(): // an application's "http" key may store responses, too
		return nil, ErrNotHTTP
	case r.Outcome == Released:
		return nil, nil
	case r.Keeps(rec):
		return keptValue(rec)
	case r.Encode != nil:
		return r.Encode(ctx, rec, done, string(text))
	case r.Encoders[rec.Kind] != nil:
		return r.Encoders[rec.Kind](ctx, rec, done, string(text))
	case r.Raw && !response:
		return r.Value, nil
	case builtin == kind.Run:
		return runResult(rec, done, text)
	case !done:
		return nil, nil
	case response, builtin == kind.HTTP && r.Value != nil:
		return r.response()
	case builtin == kind.Inbox && r.Value != nil:
		return nil, ErrHasNoValue
	case builtin == kind.Inbox:
		return []byte("{}"), nil
	}
	return r.Value, r.checkJSON()
}

// checkJSON returns why a function could not decode the value, judging only its syntax.
func (r *Resolution) checkJSON() error {
	if r.Raw || r.Value == nil || json.Valid(r.Value) {
		return nil
	}
	if err := fields.CheckJSONDepth(r.Value); err != nil {
		return MisfitError(err.Error())
	}
	return ErrNotJSON
}

func (r *Resolution) response() ([]byte, error) {
	if r.Status == 0 {
		return nil, ErrNoStatus
	}
	response := idemhttp.Response{Status: r.Status, Header: r.Header.Clone(), Body: r.Value}
	if response.Header == nil {
		response.Header = make(http.Header)
	}
	if len(r.Value) > 0 && response.Header.Get("Content-Type") == "" {
		response.Header.Set("Content-Type", contentType(r.Value))
	}
	if err := response.Validate(); err != nil {
		return nil, MisfitError(err.Error())
	}
	return response.MarshalBinary()
}

func contentType(body []byte) string {
	if json.Valid(body) {
		return "application/json"
	}
	return http.DetectContentType(body)
}

// runResult returns what idemctl run stores for a command that printed text: to standard output if done, and otherwise to
// standard error before it exited with 1.
func runResult(rec *idem.Record, done bool, text []byte) ([]byte, error) {
	res := result.Command{StartedAt: rec.StartedAt}
	switch {
	case !done:
		res.ExitCode, res.Chunks = 1, []result.Piece{{Stream: result.Stderr, Data: append(text, '\n')}}
	case len(text) > 0:
		res.Chunks = []result.Piece{{Stream: result.Stdout, Data: text}}
	}
	value, err := json.Marshal(res)
	if len(value) > idem.MaxValueBytes {
		return nil, MisfitError("the output is too large for the record: store the result with --value-file, as idemctl help resolve describes")
	}
	return value, err
}
