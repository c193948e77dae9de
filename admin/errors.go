package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

// errorCodes are the errors that have a name in the API. The first that matches counts.
var errorCodes = []struct {
	code   string
	err    error
	status int
}{
	{"not_found", idem.ErrNotFound, http.StatusNotFound},
	{"conflict", idem.ErrConflict, http.StatusConflict},
	{"not_interrupted", idem.ErrNotInterrupted, http.StatusConflict},
	{"invalid_key", idem.ErrInvalidKey, http.StatusBadRequest},
	{"invalid_record", idem.ErrInvalidRecord, http.StatusBadRequest},
	{"invalid_input", idem.ErrInvalidInput, http.StatusBadRequest},
	{"invalid_policy", idem.ErrInvalidPolicy, http.StatusBadRequest},
	{"not_parked", outbox.ErrNotParked, http.StatusNotFound},
	{"not_waiting", outbox.ErrNotWaiting, http.StatusNotFound},
	{"invalid_event", outbox.ErrInvalidEvent, http.StatusConflict},
	{"invalid_bucket", outbox.ErrInvalidConfig, http.StatusBadRequest},
	{"full", idem.ErrFull, http.StatusInsufficientStorage},
	{"read_only", idem.ErrReadOnly, http.StatusForbidden},
	{"corrupt", idem.ErrCorrupt, http.StatusInternalServerError},
	{"unknown_format", idem.ErrFormat, http.StatusInternalServerError},
	{"poisoned", idem.ErrPoisoned, http.StatusInternalServerError},
	{"closed", idem.ErrClosed, http.StatusServiceUnavailable},
	{"locked", idem.ErrLocked, http.StatusServiceUnavailable},
	{"unavailable", idem.ErrUnavailable, http.StatusServiceUnavailable},
	{"busy", idem.ErrBusy, http.StatusServiceUnavailable},
	{"timeout", context.DeadlineExceeded, http.StatusGatewayTimeout},
	{"unsupported", errors.ErrUnsupported, http.StatusNotImplemented},
}

// Error is an error of the service, in JSON and as the client returns it. It matches the error of package idem that its
// code stands for.
type Error struct {
	Code    string `json:"code"` // "internal" for what has no name
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// Is reports whether the code stands for target.
func (e *Error) Is(target error) bool {
	for _, known := range errorCodes {
		if known.code == e.Code {
			return known.err == target
		}
	}
	return false
}

// failure is an answer that is an error. With a conflict comes the record that is there.
type failure struct {
	Error  *Error `json:"error"`
	Record *item  `json:"record,omitempty"`
}

// refusal is an error that the API has found itself.
type refusal struct {
	problem Error
	status  int
}

func (r *refusal) Error() string { return r.problem.Message }

func refuse(status int, code, message string) error { return &refusal{Error{code, message}, status} }

// problemOf returns an error as the API tells it, and its status.
func problemOf(err error) (Error, int) {
	if r := (*refusal)(nil); errors.As(err, &r) {
		return r.problem, r.status
	}
	for _, known := range errorCodes {
		if errors.Is(err, known.err) {
			return Error{known.code, err.Error()}, known.status
		}
	}
	return Error{"internal", err.Error()}, http.StatusInternalServerError
}

// writeJSON answers a request. There is nobody to tell that it could not be written.
func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(cmp.Or(status, http.StatusOK))
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	_ = e.Encode(v)
}
