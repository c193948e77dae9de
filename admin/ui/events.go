package ui

import (
	"bytes"
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"time"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/mask"
)

// follower is a store that tells what happens in another process.
type follower interface {
	Events(ctx context.Context) iter.Seq2[admin.Event, error]
}

func (h *Handler) events(*http.Request) (answer, error) {
	return answer{page: "events", title: "Events"}, nil
}

// lineTime is how long a browser may take to accept an event.
const lineTime = 10 * time.Second

// stream sends events as lines of JSON until the browser goes. The last line may be an error.
func (h *Handler) stream(w http.ResponseWriter, r *http.Request) {
	if h.config.HideValues {
		w = concealedStream{w}
	}
	s, elsewhere := h.guard.Store().(follower)
	if !elsewhere {
		own := r.Clone(r.Context())
		own.URL.Path = "/v1/events"
		h.api.ServeHTTP(w, own)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.open, cancel)()
	w.Header().Set("Content-Type", "application/x-ndjson")
	control, lines := http.NewResponseController(w), json.NewEncoder(w)
	events := s.Events(ctx)
	_ = control.Flush() // the browser learns that it is connected
	for event, err := range events {
		_ = control.SetWriteDeadline(time.Now().Add(lineTime))
		if err != nil {
			_ = lines.Encode(map[string]admin.Error{"error": {Code: "ended", Message: err.Error()}})
			return
		}
		if lines.Encode(event) != nil || control.Flush() != nil {
			return
		}
	}
}

// concealedStream masks the errors of events. Each Write must have whole lines.
type concealedStream struct{ http.ResponseWriter }

func (s concealedStream) Unwrap() http.ResponseWriter { return s.ResponseWriter }

func (s concealedStream) Write(lines []byte) (n int, err error) {
	for line := range bytes.Lines(lines) {
		if e := new(admin.Event); json.Unmarshal(line, e) == nil && e.Error != "" {
			e.Error = mask.URLs(e.Error)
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
