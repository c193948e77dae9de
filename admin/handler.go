// Package admin lets people and programs look into a store while a service has it open, and settle or remove its
// records.
//
// Handler is a JSON API over a guard, to be mounted in the service's own mux behind its own authentication. Socket
// serves it beside the file, for idemctl and for the same user only:
//
//	guard, err := idem.Open("idem.db", admin.Socket(admin.Config{}))
//
// Dial returns a client of that socket. It is an idem.Store, so that whatever works on a store works on the one of a
// running service. docs/admin-api.md describes the API.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"path"
	"strconv"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
)

const (
	// callTime bounds what one request may take, but for a stream of events.
	callTime = 30 * time.Second
	// maxBody is what a request may hold: a record with the largest value, in base64.
	maxBody = (idem.MaxValueBytes + idem.MaxStepBytes + 64<<10) / 3 * 4
	// pageRecords and pageBytes bound what one answer lists.
	pageRecords = 1000
	pageBytes   = selector.PartBytes
)

// Config configures a Handler. The zero value serves everything but the store's secret and buckets, and logs nothing.
type Config struct {
	// ReadOnly refuses everything that changes the store.
	ReadOnly bool
	// Log is told of every change, with who asked for it as far as that is known. Nil logs nothing.
	Log slog.Handler
	// ServeBuckets lets callers read every bucket of the store, including the application's own, and write them unless
	// ReadOnly is set. idemctl export and import need it to move buckets through --addr. Socket always serves them.
	ServeBuckets bool

	// trusted says that whoever gets through may do all that the service could.
	trusted bool
}

// Handler serves the API for the store of a guard. It is safe for concurrent use. Whoever reaches it sees all keys, and
// values that they ask for: it does not ask who they are. It rejects writes that a page of
// another origin has made a browser send, but answers such reads.
type Handler struct {
	guard  *idem.Guard
	config Config
	log    *slog.Logger
	mux    *http.ServeMux
	serve  http.Handler
	claims claims
	survey *survey

	snapshots sync.Mutex // held while a client reads one

	closing chan struct{}
	close   func()

	secretSHA256 func() string
}

// New returns a handler for the store of g.
func New(g *idem.Guard, c Config) *Handler {
	if c.Log == nil {
		c.Log = slog.DiscardHandler
	}
	h := &Handler{guard: g, config: c, log: slog.New(c.Log), mux: http.NewServeMux(), closing: make(chan struct{})}
	h.close = sync.OnceFunc(func() { close(h.closing) })
	h.secretSHA256 = sync.OnceValue(func() string { return secretSHA256(g.Store()) })
	h.survey = &survey{judge: h.judge, closing: h.closing, first: make(chan struct{})}
	h.read("GET /v1/info", h.info)
	h.read("GET /v1/counters", h.counters)
	h.read("GET /v1/history", h.history)
	h.read("GET /v1/attempts", h.attempts)
	h.read("GET /v1/records", h.list)
	h.read("GET /v1/record", h.get)
	h.read("GET /v1/owner", h.owner)
	h.change(putRoute, h.put)
	h.change(deleteRoute, h.remove)
	h.read("POST /v1/calls", h.calls) // each of its writes is checked and logged
	h.change("POST /v1/settle", h.settle)
	h.change("POST /v1/discard", h.discard)
	h.change("POST /v1/expire", h.expire)
	h.read("POST /v1/event", h.record)
	h.read("GET /v1/outboxes", h.ofOutboxes(outboxStats))
	h.read("GET /v1/outbox", h.ofOutboxes(outboxEvents))
	h.change("POST /v1/outbox/retry", h.ofOutboxes(retryEvent))
	h.change("POST /v1/outbox/drop", h.ofOutboxes(dropEvent))
	h.change("POST /v1/outbox/drop-waiting", h.ofOutboxes(dropWaitingEvent))
	h.readAll("GET /v1/check", h.check)
	h.readAll("GET /v1/summary", h.summary)
	h.mux.HandleFunc("GET /v1/events", h.events)
	h.mux.HandleFunc("GET /v1/snapshot", h.snapshot)
	h.mux.HandleFunc("POST /v1/compact", h.compact)
	h.read("GET /v1/transfer", h.inventory)
	h.mux.HandleFunc("POST /v1/transfer", h.merge)
	h.mux.HandleFunc("GET /v1/transfer/dump", h.dump)
	h.change("POST /v1/versions", h.skipVersions)
	h.mux.HandleFunc("GET /v1/metrics", h.metrics)
	h.mux.HandleFunc("/", unknownPath)
	origins := http.NewCrossOriginProtection()
	origins.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, nil, refuse(http.StatusForbidden, "foreign_origin", "cross-origin request rejected"))
	}))
	h.serve = origins.Handler(h.mux)
	return h
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set(timeHeader, idem.StoreNow(h.guard.Store()).Format(time.RFC3339Nano))
	if r.URL.Path != path.Clean("/"+r.URL.Path) {
		unknownPath(w, r) // the mux would redirect it, to a place outside of where the handler is mounted
		return
	}
	h.serve.ServeHTTP(w, r)
}

func unknownPath(w http.ResponseWriter, r *http.Request) {
	answer(w, nil, refuse(http.StatusNotFound, "unknown_path", "there is no "+r.Method+" "+strconv.Quote(r.URL.Path)+" in this version of the API"))
}

// Close ends the streams of events, which http.Server.Shutdown would wait for: give it to RegisterOnShutdown. It also ends
// what the handler does in the background, and waits for that. It returns nil and may be called more than once.
func (h *Handler) Close() error {
	h.close()
	h.survey.end()
	return nil
}

// call answers a request with a value that becomes JSON.
type call func(*http.Request) (any, error)

func (h *Handler) read(pattern string, f call) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), callTime)
		defer cancel()
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		r = r.WithContext(ctx)
		v, err := f(r)
		answer(w, h.withDates(r, v), err)
	})
}

// readAll is read for a call that reads the whole store: only the client limits how long it takes.
func (h *Handler) readAll(pattern string, f call) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = errors.Join(control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Time{}))
		v, err := f(r)
		_ = control.SetWriteDeadline(time.Now().Add(callTime))
		answer(w, h.withDates(r, v), err)
	})
}

// change is read for what changes the store.
func (h *Handler) change(pattern string, f call) {
	h.read(pattern, func(r *http.Request) (any, error) { return h.logged(r, f) })
}

// logged makes a call that changes the store, if that is allowed, and logs who has asked for it.
func (h *Handler) logged(r *http.Request, f call) (v any, err error) {
	err = h.logChange(r.Context(), r.Pattern, keyForLog(r), func() error { v, err = f(r); return err })
	return v, err
}

// logChange is logged for one of several changes in a request.
func (h *Handler) logChange(ctx context.Context, route string, key idem.Key, change func() error) error {
	if h.config.ReadOnly {
		return refuse(http.StatusForbidden, "read_only", "this admin API is read-only")
	}
	err := change()
	attrs := []slog.Attr{slog.String("call", route), slog.Any("key", key), slog.Bool("done", err == nil)}
	if who, known := callerOf(ctx); known {
		attrs = append(attrs, slog.Int("uid", who.uid), slog.Int("pid", who.pid))
	}
	h.log.LogAttrs(ctx, slog.LevelInfo, "idem admin", attrs...)
	return err
}

// keyForLog returns what a change is about. An event of an outbox is logged like a key: its id may be private, too.
func keyForLog(r *http.Request) idem.Key {
	form := r.URL.Query()
	if id := form.Get("id"); id != "" {
		return idem.Key{Scope: bucketOf(form.Get("bucket")), ID: id}
	}
	key, _ := idem.ParseKey(form.Get("key")) //nolint:errcheck // then there is none to log
	return key
}

// packedAnswer is an answer that is not JSON.
type packedAnswer interface{ write(http.ResponseWriter) }

// answer writes what a call returned. Beside an error, v is the record that is there, or nothing that counts.
func answer(w http.ResponseWriter, v any, err error) {
	if p, ok := v.(packedAnswer); ok && err == nil {
		p.write(w)
		return
	}
	if err == nil {
		writeJSON(w, http.StatusOK, v)
		return
	}
	problem, status := problemOf(err)
	f := failure{Error: &problem}
	if there, ok := v.(item); ok {
		f.Record = &there
	}
	writeJSON(w, status, f)
}

// bodyOf reads the JSON of a request.
func bodyOf(r *http.Request, into any) error {
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil {
		if _, more := d.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("unexpected trailing data")
		}
	}
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return refuse(http.StatusRequestEntityTooLarge, "too_large", "the request is larger than any record may be")
	}
	if err != nil {
		return refuse(http.StatusBadRequest, "invalid_json", "invalid JSON body: "+err.Error())
	}
	return nil
}
