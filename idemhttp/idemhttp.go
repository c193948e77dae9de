// Package idemhttp makes HTTP handlers idempotent: a request that is sent again
// with the same Idempotency-Key gets the response of the first one, and the
// handler does not run again.
//
//	protect, err := idemhttp.New(guard, func(r *http.Request) (string, error) {
//		return "charges:" + tenantOf(r), nil
//	})
//	if err != nil {
//		return err
//	}
//	mux.Handle("POST /charges", protect(http.HandlerFunc(charge)))
//
// It is a net/http middleware and works with every router that takes those.
// What a key means, how long it is kept and what follows a crash is decided by
// the guard and its policy: see package idem.
//
// # Scope
//
// The scope says who is asking and for which operation. It keeps one client
// from getting the response of another who happened to choose the same key, so
// it is required. Name the stable identity of the client, a tenant or an
// account, not the credentials of the day: a token that was renewed between two
// attempts would make a new key of the same one.
//
// Authentication goes outside, around the middleware: a repeat is answered without
// the handler, so nobody may get as far as a key without having been let in. Where
// the scope cannot name the client, Credentials has the middleware compare what it
// sent, and reject a request that has no credentials.
//
// # What repeats are compared by
//
// Method, route, host (without the port), path, query (names in any order), media type, body and
// the headers Content-Range, Destination and Upload-*, so that a mismatch names what differs:
//
//	JSON       "/name" of a top-level member: their order, white space and the spelling of numbers do not matter
//	form       "field name": names in any order, the values of one name in theirs
//	multipart  "part name": headers and content of the parts with that name, in order, whatever the boundary
//	other      "body", byte by byte
//
// What does not parse, is in a content coding, or has several Content-Type lines is
// compared byte by byte. All of the body is read before anything is claimed; the
// handler reads it again. If outer middleware has parsed a form, the parsed form is
// compared. A body that was consumed in any other way, and not restored, cannot be compared: the
// request gets 500 and does not run, unless no field of the body is compared. An existing record
// still answers it.
//
// # What a client gets
//
//	first request                executed      the handler's response
//	the same, turned away        released      the handler's response; a retry runs
//	repeat, when it is done      replayed      the same response, and Idempotent-Replayed: true
//	repeat, while it runs        in-progress   409, or with "Prefer: wait=10" the response when it is done
//	other request, same key      mismatch      422 that names what differs
//	repeat after a crash         interrupted   409, until the policy or a person settles it
//	repeat, response not kept    replayed      409 with what is known of the response
//	repeat, coding not accepted  replayed      406, if the coding cannot be undone either
//	no key, or a bad one         ignored       400
//	none of Credentials          ignored       401
//	store cannot be used         ignored       503 with Retry-After
//
// The middle column is the Idempotency-Status header. Refusals are problem
// details (RFC 9457) with the types listed under ProblemKeyMissing. The header
// Idempotency-Expires says until when a record answers.
//
// # What is stored
//
// Responses with 2xx, 3xx and 4xx, with their status, body and the handler's headers: see
// StoreHeaders for the exceptions. 401, 403, 407, 425 and 429 free the key: a request with a bad
// signature must not block the genuine one. So do 408 and 503 with a Retry-After
// header; without one they leave the outcome unknown, as 504 does, since a timeout
// answers so for a handler that goes on working. FreeOn has the list. Any other 5xx is
// stored by a policy that fails closed; under Rerun and Reconcile it is an unknown
// outcome, see Policy.
//
// A 307 or 308 that only adds or removes the final slash of the path also releases the key, so that the client can follow it.
//
// A handler that knows better than its status calls Fail.
//
// The response is held back until its record is durable. One that is larger than
// MaxResponse, or that the handler flushes, is sent as it is made and stored all the
// same, beside the record if it is large, up to MaxStored. Of one that is larger
// still, or hijacked, the record holds only that it was there: a repeat is told so and
// does not run.
//
// A part is never stored as the whole. The handler's writes succeed also when the
// client is gone. A response that does not come to the Content-Length that the handler
// has announced, or lacks a trailer it has announced, breaks the connection off, as
// net/http does, and its outcome is unknown. A body that has not come
// to an announced length when the handler's time is over is not kept: the rest of it may
// have been held up on the way.
//
// Headers that stood on the writer before the handler ran are those of whoever set
// them, and are not stored. A body in a content coding is decoded for a repeat that
// does not accept it. Trailers are not repeated.
//
// # Webhooks
//
// KeyFields takes the key from the body or the query, CompareFields and IgnoreFields
// choose what is compared, and Webhook records only success. Requests that pass without
// a key, and a webhook's mismatches, are logged and counted per route: see idem.RouteCounts.
//
// # Clients that hang up
//
// The handler's context does not end with the connection but after
// HandlerTimeout, or with cause idem.ErrLeaseLost. The record is finished
// whether or not somebody still listens. A handler that panics leaves an
// interrupted attempt, and the panic goes on. Handlers reach their attempt with
// idem.AttemptFrom.
//
// A timeout belongs around the middleware, not inside it: then the client is told to
// come back while the handler comes to its end, and the retry gets its response.
package idemhttp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// ScopeFunc names who is asking and for which operation: see idem.Key.Scope for
// what a scope may hold. A request it returns an error for is refused with 400;
// the error's text stays in the service. It may be called concurrently. It may
// read form fields, but must not otherwise consume the body.
type ScopeFunc func(*http.Request) (string, error)

// kind is that of the records.
const kind = "http"

// New returns a middleware that works on g. The handlers it wraps share its
// options and what it learns of their speed, so that one per service or per
// policy is enough. It returns an error that names the option for a value that
// is not allowed.
func New(g *idem.Guard, scope ScopeFunc, opts ...Option) (func(http.Handler) http.Handler, error) {
	if g == nil || scope == nil {
		return nil, errors.New("idemhttp: New needs a guard and a scope")
	}
	c, err := newConfig(opts)
	if err != nil {
		return nil, fmt.Errorf("idemhttp: %w", err)
	}
	m := &middleware{config: c, guard: g, scope: scope, pace: protocol.NewPace()}
	if m.kept, err = headerSet(c.storeHeaders); err != nil {
		return nil, fmt.Errorf("idemhttp: %w", err)
	}
	m.call = []idem.CallOption{idem.WithKind(kind), idem.WithClassifier(idem.Classify)}
	policy := g.Policy()
	if c.policy != nil {
		policy = *c.policy
		m.call = append(m.call, idem.WithPolicy(policy))
	}
	g.Sweep(ChunkKind, func(ctx context.Context) error { return Sweep(ctx, g.Store()) })
	m.failsClosed = policy.OnInterrupted.FailsClosed()
	if c.webhook {
		m.call = append(m.call, idem.WithWait(c.maxWait))
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { m.serve(w, r, next) })
	}, nil
}

type middleware struct {
	config
	guard *idem.Guard
	scope ScopeFunc
	kept  map[string]bool
	call  []idem.CallOption
	pace  *protocol.Pace
	// failsClosed: a 5xx of the handler is stored like any other response.
	failsClosed bool
	tallies     routeTallies
}

// serve lets through what is not protected and refuses what cannot be.
func (m *middleware) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if r.Method == http.MethodHead && slices.Contains(m.methods, http.MethodGet) { // routers would run the GET handler
		w.Header().Set("Allow", strings.Join(m.methods, ", "))
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	if !m.protects(r) {
		if protocol.CountUnrouted(m.guard, r, m.keyHeader) {
			w.Header().Set(HeaderStatus, string(StatusIgnored)) // the client relies on what it does not get
		}
		next.ServeHTTP(w, r)
		return
	}
	var id string
	var absent bool
	var err error
	if len(m.keyFields) == 0 {
		id, absent, err = m.headerKey(r.Header)
	}
	if absent && m.missing == Allow {
		m.unprotected(w, r, next, err)
		m.onAnswer(r, StatusIgnored)
		return
	}
	limited := limitBodyTime(w, r, m.bodyTimeout) // not for a refused one: the server reads on, to be polite
	if err != nil {
		m.refuseKey(w, r, err)
		return
	}
	scope, err := m.scope(r)
	if err != nil {
		m.guard.Reject(kind, &idem.KeyError{Reason: idem.RejectNoScope, Detail: err.Error()})
		m.refuse(w, r, idem.Key{}, problemOf(protocol.RefuseScope()), err)
		return
	}
	scope = strings.Clone(scope) // as protocol.ReadKey does
	body, err := m.readBody(r)
	if err != nil {
		if r.ProtoMajor == 1 {
			w.Header().Set("Connection", "close") // the rest of the body is not worth waiting for
		}
		m.refuse(w, r, idem.Key{Scope: scope, ID: id}, bodyProblem(err), err)
		return
	}
	defer body.close()
	if limited {
		unlimitBodyTime(w)
	}
	if len(m.keyFields) > 0 {
		m.protectByFields(w, r, next, scope, body)
		return
	}
	m.protect(w, r, next, idem.Key{Scope: scope, ID: id}, body)
}

// protects reports whether the middleware handles the request. A key that is present counts even if
// it is unusable, so that the request is rejected instead of running without protection.
func (m *middleware) protects(r *http.Request) bool {
	if slices.Contains(m.methods, r.Method) {
		return true
	}
	if m.methodsChosen || len(m.keyFields) > 0 || m.webhook {
		return false
	}
	return (r.Method == http.MethodPut || r.Method == http.MethodDelete) &&
		len(r.Header.Values(protocol.SentAs(r.Header, m.keyHeader))) > 0
}

// unprotected passes a request that lacks its optional key.
func (m *middleware) unprotected(w http.ResponseWriter, r *http.Request, next http.Handler, reason error) {
	m.countKeyless(r)
	m.bypass(w, r, next, reason)
}

// bypass runs the handler as if there were no middleware.
func (m *middleware) bypass(w http.ResponseWriter, r *http.Request, next http.Handler, reason error) {
	m.guard.Unprotected(kind, reason)
	w.Header().Set(HeaderStatus, string(StatusIgnored))
	next.ServeHTTP(w, r)
}

func (m *middleware) refuseKey(w http.ResponseWriter, r *http.Request, err error) {
	bad := &idem.KeyError{Reason: idem.RejectFormat, Detail: err.Error()}
	_ = errors.As(err, &bad)
	m.guard.Reject(kind, bad)
	if m.webhook {
		m.countRejectedKey(r)
	}
	m.refuse(w, r, idem.Key{}, problemOf(protocol.RefuseKey(m.keySource(), bad)), nil)
}

// refuse answers a request of whose key nothing was asked.
func (m *middleware) refuse(w http.ResponseWriter, r *http.Request, key idem.Key, p *Problem, cause error) {
	m.onAnswer(r, m.problem(w, r, refused{key: key, route: m.route(r), problem: p, cause: cause}, StatusIgnored))
}

// protect runs the request under its key and answers it.
func (m *middleware) protect(w http.ResponseWriter, r *http.Request, next http.Handler, key idem.Key, body *spooled) {
	caller, admitted := m.credentials.Identify(r.Header, func() string { return protocol.ClientName(r.TLS) })
	if !admitted {
		m.guard.Reject(kind, &idem.KeyError{Reason: idem.RejectNoCredentials, Detail: protocol.ErrAnonymous.Error()})
		m.refuse(w, r, key, problemOf(protocol.RefuseAnonymous()), protocol.ErrAnonymous)
		return
	}
	x := &exchange{m: m, w: w, r: r, key: key, next: next, body: body, route: m.route(r), caller: caller, proxied: protocol.ProxiedFrom(r.Context())}
	if m.missing == Allow || m.webhook {
		m.countKeyed(x.route)
	}
	opts := append(make([]idem.CallOption, 0, 8), m.call...) // with room for those of this request
	if wait := protocol.PreferredWait(r.Header, m.maxWait); wait > 0 {
		opts = append(opts, idem.WithWait(wait))
	}
	if id := m.traceID(r); id != "" {
		opts = append(opts, idem.WithTraceID(id))
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
	defer cancel(nil)
	if m.webhook { // a sender that disconnects may never redeliver
		limit := max(m.maxWait+m.handlerTimeout, m.maxWait, m.handlerTimeout) // the sum may overflow
		x.detach = time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) }).Stop
	} else {
		x.detach = context.AfterFunc(r.Context(), func() { cancel(context.Cause(r.Context())) })
	}
	defer x.detach()

	input, rules, err := x.input(ctx, false)
	if err != nil {
		m.refuse(w, r, key, bodyProblem(err), err)
		return
	}
	res, err := x.do(ctx, input, rules, opts)
	if x.rec == nil && (errors.Is(err, errSpool) || errors.Is(err, errBodyConsumed)) {
		m.refuse(w, r, key, bodyProblem(err), err)
		return
	}
	m.onAnswer(r, x.answer(ctx, res, err))
	if x.broken != nil {
		logBroken(m.logger, r, x.route, x.key, x.rec.status, x.broken)
		panic(http.ErrAbortHandler) // so that the client does not take it for a whole response
	}
}
