package ui

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/core/retry"
)

// eventSourcer is a store whose service can start and stop.
type eventSourcer interface {
	EventSource(ctx context.Context) (*admin.Client, error)
}

func (h *Handler) events(*http.Request) (answer, error) {
	return answer{page: "events", title: "Events"}, nil
}

// lineTime is how long a browser may take to accept an event.
const lineTime = 10 * time.Second

// stream sends events as lines of JSON until the browser goes. An empty line reports that the
// service is still listening, and the last line may be an error.
func (h *Handler) stream(w http.ResponseWriter, r *http.Request) {
	if h.config.HideValues {
		w = concealedStream{w}
	}
	switch s := h.guard.Store().(type) {
	case eventSourcer:
		service, err := s.EventSource(r.Context())
		if err != nil {
			w.Header().Set("Content-Type", streamType)
			_ = endStream(w, err) // the browser has gone
			return
		}
		h.relay(w, r, service)
	case *admin.Client:
		h.relay(w, r, s)
	default:
		own := r.Clone(r.Context())
		own.URL.Path = "/v1/events"
		h.api.ServeHTTP(w, own)
	}
}

const streamType = "application/x-ndjson"

var errSilent = errors.New("the service does not answer")

// relay passes on the events of another process. The stream of a service that hangs stays open,
// so relay checks that the service answers before it sends an empty line.
func (h *Handler) relay(w http.ResponseWriter, r *http.Request, service *admin.Client) {
	var (
		pulse   sync.WaitGroup
		writing sync.Mutex
	)
	defer pulse.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.open, cancel)()
	w.Header().Set("Content-Type", streamType)
	control := http.NewResponseController(w)
	send := func(write func() error) {
		writing.Lock()
		defer writing.Unlock()
		_ = control.SetWriteDeadline(time.Now().Add(lineTime))
		if write() != nil || control.Flush() != nil {
			cancel()
		}
	}
	emptyLine := func() error { _, err := io.WriteString(w, "\n"); return err }
	events := service.Events(ctx)
	send(emptyLine)
	pulse.Go(func() {
		for retry.Sleep(ctx, pulseTime) {
			if stalls(ctx, service) {
				send(func() error { return endStream(w, errSilent) })
				cancel()
			} else if ctx.Err() == nil {
				send(emptyLine)
			}
		}
	})
	for event, err := range events {
		if err != nil {
			send(func() error { return endStream(w, err) })
			return
		}
		send(func() error { return json.NewEncoder(w).Encode(event) })
	}
}

func endStream(w http.ResponseWriter, err error) error {
	return json.NewEncoder(w).Encode(map[string]admin.Error{"error": {Code: "ended", Message: err.Error()}})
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
