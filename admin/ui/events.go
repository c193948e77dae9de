package ui

import (
	"bytes"
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"time"

	"github.com/idembolt/idem/admin"
)

// follower is a store that tells what happens in another process.
type follower interface {
	Events(ctx context.Context) iter.Seq2[admin.Event, error]
}

// eventSourcer is a store whose service can start and stop.
type eventSourcer interface {
	EventSource(ctx context.Context) (*admin.Client, error)
}

func (h *Handler) events(*http.Request) (answer, error) {
	return answer{page: "events", title: "Events"}, nil
}

// lineTime is how long a browser may take to accept an event.
const lineTime = 10 * time.Second

// stream sends events as lines of JSON until the browser goes. An empty line reports that it is
// listening, and the last line may be an error.
func (h *Handler) stream(w http.ResponseWriter, r *http.Request) {
	if h.config.HideValues {
		w = concealedStream{w}
	}
	switch s := h.guard.Store().(type) {
	case eventSourcer:
		service, err := s.EventSource(r.Context())
		if err != nil {
			w.Header().Set("Content-Type", streamType)
			endStream(w, err)
			return
		}
		h.relay(w, r, func(ctx context.Context) iter.Seq2[admin.Event, error] { return service.Events(ctx) })
	case follower:
		h.relay(w, r, s.Events)
	default:
		own := r.Clone(r.Context())
		own.URL.Path = "/v1/events"
		h.api.ServeHTTP(w, own)
	}
}

const streamType = "application/x-ndjson"

// relay passes on the events of another process.
func (h *Handler) relay(w http.ResponseWriter, r *http.Request, follow func(context.Context) iter.Seq2[admin.Event, error]) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.open, cancel)()
	w.Header().Set("Content-Type", streamType)
	control, lines := http.NewResponseController(w), json.NewEncoder(w)
	events := follow(ctx)
	_, _ = w.Write([]byte("\n")) // the next write reports a failure
	_ = control.Flush()
	for event, err := range events {
		_ = control.SetWriteDeadline(time.Now().Add(lineTime))
		if err != nil {
			endStream(w, err)
			return
		}
		if lines.Encode(event) != nil || control.Flush() != nil {
			return
		}
	}
}

func endStream(w http.ResponseWriter, err error) {
	_ = json.NewEncoder(w).Encode(map[string]admin.Error{"error": {Code: "ended", Message: err.Error()}})
}

// concealedStream applies conceal to the errors of events. Each Write must have whole lines.
type concealedStream struct{ http.ResponseWriter }

func (s concealedStream) Unwrap() http.ResponseWriter { return s.ResponseWriter }

func (s concealedStream) Write(lines []byte) (n int, err error) {
	for line := range bytes.Lines(lines) {
		if e := new(admin.Event); json.Unmarshal(line, e) == nil && e.Error != "" {
			e.Error = publicError(e.RecordKind, e.Error)
			err = json.NewEncoder(s.ResponseWriter).Encode(e)
		} else {
			_, err = s.ResponseWriter.Write(line)
		}
		if err != nil {
			return n, err
		}
		n += len(line)
	}
	return n, nil
}
