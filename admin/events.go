package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
)

const (
	// maxWaiting is how many events wait for a follower at most. One that falls behind further is dropped: nobody waits for
	// it.
	maxWaiting = 16 << 10
	// idleTime is after how long without an event the connection is tried with an empty line.
	idleTime = 10 * time.Second
	// followerTime is how long a follower may take to accept a line.
	followerTime = 10 * time.Second
)

// eventFilter selects events. The zero value selects all.
type eventFilter struct {
	kinds       []idem.EventKind
	recordKinds []string
	scope, id   string // what a key begins with; the scope is a whole one if exact is set
	exact       bool
}

func newEventFilter(form url.Values) (f eventFilter, err error) {
	var names []string
	for _, kind := range idem.EventKinds() {
		names = append(names, kind.String())
	}
	for _, list := range form["event"] {
		for _, name := range human.MatchWords(list, names...) {
			var kind idem.EventKind
			if kind.UnmarshalText([]byte(name)) != nil {
				return f, refuse(http.StatusBadRequest, "invalid_parameter", "unknown event "+strconv.Quote(name))
			}
			f.kinds = append(f.kinds, kind)
		}
	}
	for _, list := range form["kind"] {
		f.recordKinds = append(f.recordKinds, selector.Kinds(list)...)
	}
	f.scope, f.id, f.exact = strings.Cut(form.Get("prefix"), "/")
	return f, nil
}

// selects is called for every event of the service, on the goroutine that it happened on.
func (f *eventFilter) selects(e *idem.Event) bool {
	return (len(f.kinds) == 0 || slices.Contains(f.kinds, e.Kind)) &&
		(len(f.recordKinds) == 0 || slices.Contains(f.recordKinds, e.RecordKind)) &&
		strings.HasPrefix(e.Key.Scope, f.scope) && strings.HasPrefix(e.Key.ID, f.id) &&
		(!f.exact || len(e.Key.Scope) == len(f.scope))
}

// follower holds the events that a client has not been sent yet.
type follower struct {
	filter eventFilter
	more   chan struct{} // holds one while events wait

	mu      sync.Mutex
	waiting []happened
	behind  bool // some are missing after those that wait
}

type happened struct {
	event idem.Event
	at    time.Time
}

// observe is an idem.Observer.
func (f *follower) observe(e idem.Event) {
	if !f.filter.selects(&e) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.behind = f.behind || len(f.waiting) == maxWaiting; f.behind {
		return
	}
	f.waiting = append(f.waiting, happened{e, time.Now()})
	select {
	case f.more <- struct{}{}:
	default:
	}
}

// take returns the events that wait, and whether there is a gap after them.
func (f *follower) take() (events []happened, behind bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	events, f.waiting = f.waiting, nil
	return events, f.behind
}

// events streams what happens from now on, until the client goes or Close is called.
func (h *Handler) events(w http.ResponseWriter, r *http.Request) {
	filter, err := newEventFilter(r.URL.Query())
	if err != nil {
		answer(w, nil, err)
		return
	}
	f := &follower{filter: filter, more: make(chan struct{}, 1)}
	defer h.guard.Listen(f.observe)()
	w.Header().Set("Content-Type", "application/x-ndjson")
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // the request has been read; a server's limit for that must not end the stream
	send := func(text []byte) bool {
		deadline := control.SetWriteDeadline(time.Now().Add(followerTime))
		if deadline != nil && !errors.Is(deadline, http.ErrNotSupported) {
			return false
		}
		_, err := w.Write(text)
		return err == nil && control.Flush() == nil
	}
	for text, behind := []byte("\n"), false; send(text) && !behind; {
		select {
		case <-f.more:
			text, behind = linesOf(f.take())
		case <-time.After(idleTime):
			text = []byte("\n")
		case <-h.closing:
			return
		case <-r.Context().Done():
			return
		}
	}
}

// linesOf returns events in JSON. If some are missing after them, an error says so.
func linesOf(events []happened, behind bool) ([]byte, bool) {
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	for _, e := range events {
		_ = lines.Encode(newEvent(e.event, e.at)) // a buffer takes everything
	}
	if behind {
		_ = lines.Encode(failure{Error: &Error{"behind", ErrBehind.Error()}})
	}
	return text.Bytes(), behind
}
