package proxy

import (
	"context"
	"mime"
	"net/http"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// drain counts the requests that a stopping server waits for. When none is left, it ends the streams, which never end by themselves.
type drain struct {
	mu       sync.Mutex
	awaited  int64
	streams  map[*request]struct{}
	stopping bool
}

// request is a running request.
type request struct {
	drain  *drain
	w      http.ResponseWriter
	cancel context.CancelFunc
}

type requestKey struct{}

// track counts the requests of next.
func (d *drain) track(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		req := &request{drain: d, w: w, cancel: cancel}
		d.update(func() { d.awaited++ })
		defer d.update(func() {
			if _, isStream := d.streams[req]; !isStream {
				d.awaited--
			}
			delete(d.streams, req)
		})
		next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, requestKey{}, req)))
	})
}

// noteStream stops awaiting a request whose response is an upgrade, or an unprotected GET of server-sent events. Their clients
// reconnect. Events that answer a POST are the result of work, so they are awaited.
func noteStream(res *http.Response) {
	ctx := res.Request.Context()
	req, tracked := ctx.Value(requestKey{}).(*request)
	if _, protected := idem.AttemptFrom(ctx); protected || !tracked {
		return
	}
	media, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")) // a malformed type is no stream
	if res.StatusCode == http.StatusSwitchingProtocols || res.Request.Method == http.MethodGet && media == "text/event-stream" {
		d := req.drain
		d.update(func() {
			d.awaited--
			d.streams[req] = struct{}{}
		})
	}
}

// stop is called when the server no longer accepts requests.
func (d *drain) stop() { d.update(func() { d.stopping = true }) }

// running returns the number of awaited requests.
func (d *drain) running() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.awaited
}

// update applies a change, and ends the streams if that is due.
func (d *drain) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	open, wasDue := len(d.streams), d.isDue()
	change()
	if !d.isDue() || wasDue && len(d.streams) <= open {
		return
	}
	for req := range d.streams {
		req.cancel()
		_ = http.NewResponseController(req.w).SetWriteDeadline(time.Now()) // for a client that does not read; it may be gone
	}
}

func (d *drain) isDue() bool { return d.stopping && d.awaited == 0 }
