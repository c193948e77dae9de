package admin

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
)

// Event is an idem.Event in JSON, as the stream of events has one in each line. Like a stored error,
// its Error has only the scheme and host of each URL.
type Event struct {
	At            string            `json:"at"`
	Kind          idem.EventKind    `json:"event"`
	Key           string            `json:"key,omitempty"`
	RecordKind    string            `json:"kind,omitempty"`
	Version       uint64            `json:"version,omitempty"`
	Attempt       int               `json:"attempt,omitempty"`
	TraceID       string            `json:"trace_id,omitempty"`
	RecordTraceID string            `json:"record_trace_id,omitempty"`
	RanMS         float64           `json:"ran_ms,omitempty"`
	WaitedMS      float64           `json:"waited_ms,omitempty"`
	Count         int               `json:"count,omitempty"`
	Reason        idem.RejectReason `json:"reason,omitempty"`
	Parts         []string          `json:"parts,omitempty"`
	Error         string            `json:"error,omitempty"`
}

func newEvent(e idem.Event, now time.Time) Event {
	out := Event{
		At: *Time(now), Kind: e.Kind, RecordKind: e.RecordKind, Version: e.Version, Attempt: e.Attempt, TraceID: e.TraceID,
		RecordTraceID: e.RecordTraceID, RanMS: milliseconds(e.Ran), WaitedMS: milliseconds(e.Waited), Count: e.Count, Reason: e.Reason, Parts: e.Parts,
	}
	if e.Key != (idem.Key{}) {
		out.Key = e.Key.String()
	}
	if e.Err != nil {
		out.Error = human.MaskURLs(idem.Internal.WithoutLabel(e.Err))
	}
	return out
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

// event is the reverse of newEvent, as far as that can be.
func (e *Event) event() (idem.Event, error) {
	switch {
	case e.Kind == 0:
		return idem.Event{}, refuse(http.StatusBadRequest, "invalid_input", "event is required")
	case e.Count < 0:
		return idem.Event{}, refuse(http.StatusBadRequest, "invalid_input", "count must not be negative")
	case (e.Kind == idem.EventRejected) != slices.Contains(idem.RejectReasons(), e.Reason):
		return idem.Event{}, refuse(http.StatusBadRequest, "invalid_input", "reason must be a valid key rejection reason")
	}
	out := idem.Event{
		Kind: e.Kind, RecordKind: e.RecordKind, Version: e.Version, Attempt: e.Attempt, TraceID: e.TraceID,
		RecordTraceID: e.RecordTraceID, Ran: duration(e.RanMS), Waited: duration(e.WaitedMS), Count: e.Count, Reason: e.Reason, Parts: e.Parts,
	}
	out.Key, _ = idem.ParseKey(e.Key) //nolint:errcheck // a key that was refused is not valid
	if e.Error != "" {
		out.Err = errors.New(e.Error)
	}
	return out, nil
}

// record takes what happened to a guard that works on the store from elsewhere as if it had happened to that of the service.
func (h *Handler) record(r *http.Request) (any, error) {
	var told Event
	if err := bodyOf(r, &told); err != nil {
		return nil, err
	}
	e, err := told.event()
	if err == nil && !h.config.ReadOnly {
		h.guard.RecordEvent(e)
	}
	return struct{}{}, err
}
