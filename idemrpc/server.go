package idemrpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/genproto/googleapis/rpc/code"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/protocol"
)

// kind is that of the records. It is one for all protocols: a call may be repeated over another one.
const kind = "rpc"

// Server guards the calls that a protocol's adapter brings it. It is safe for concurrent use.
type Server struct {
	config      Config
	credentials protocol.Credentials
	guard       *idem.Guard
	statusOf    func(error) *statuspb.Status
	call        []idem.CallOption
	pace        *protocol.Pace
	// failsClosed: an internal error of a handler is stored like any other reply.
	failsClosed bool
}

// NewServer returns a Server for an adapter, whose protocol sends an error of a handler as statusOf says. The error names
// the field of the configuration that is not allowed.
func NewServer(g *idem.Guard, c Config, statusOf func(error) *statuspb.Status) (*Server, error) {
	if g == nil {
		return nil, errors.New("a guard is needed")
	}
	c, err := c.complete()
	if err != nil {
		return nil, err
	}
	credentials, err := protocol.ParseCredentials(c.Credentials)
	if err != nil {
		return nil, fmt.Errorf("Credentials: %w", err)
	}
	policy := g.Policy()
	if c.Policy != nil {
		policy = *c.Policy
	}
	s := &Server{config: c, credentials: credentials, guard: g, statusOf: statusOf, pace: protocol.NewPace(), failsClosed: policy.OnInterrupted.FailsClosed()}
	s.call = []idem.CallOption{idem.WithKind(kind), idem.WithPolicy(policy), idem.WithClassifier(s.classify)}
	if credentials.Compared() {
		s.call = append(s.call, private.With(private.Rules{Uncompared: lacksCertificate}))
	}
	return s, nil
}

// lacksCertificate reports whether part is protocol.CertificatePart, and rec does not have it.
func lacksCertificate(rec idem.Record, part string) bool {
	return part == protocol.CertificatePart && !slices.Contains(rec.Fingerprint.Names(), part)
}

// Answer is what a call gets.
type Answer struct {
	// Ran says that the handler was called: what it returned is the answer, and Reply is nil.
	Ran bool
	// About is metadata that says what became of the key, canonical names and values in turn. It is to be sent in either case.
	About []string
	// Final means that a retry under the same key cannot get another answer: the result is stored, or the call is rejected for good.
	Final bool
	// Reply is the answer if no handler was called. Its header is to be sent, then Messages, then its trailer and its status.
	Reply *Reply
	// Messages are those of the Reply. For a unary call there is one, unless the status is an error.
	Messages []proto.Message
}

// Guards reports whether Unary or Stream has something to do for a call. Others go straight to their handler.
func (s *Server) Guards(call *Call) bool {
	switch modeOf(s.config.Methods, call) {
	case Pass:
		return false
	case Default:
		return len(call.Header[idemhttp.HeaderKey]) > 0
	}
	return true
}

// Unary answers a unary call that Guards has reported true for. If the handler is to run, it is called once, with a
// context that does not end when the client hangs up; it returns what it has answered, and its error as it is.
func (s *Server) Unary(ctx context.Context, call *Call, request any, handler func(context.Context) (*Reply, error)) Answer {
	return s.serve(ctx, call, func() (proto.Message, error) {
		message, ok := request.(proto.Message)
		if !ok {
			return nil, errSetup // to compare nothing would be to let another request have the reply
		}
		return message, nil
	}, handler)
}

// serve brings a call to its answer. The request is asked for when the key is known to be good.
func (s *Server) serve(ctx context.Context, call *Call, request func() (proto.Message, error), handler func(context.Context) (*Reply, error)) Answer {
	mode := modeOf(s.config.Methods, call)
	if mode == Default {
		return s.refuse(ctx, call, protocol.RefuseStream())
	}
	id, err := protocol.ReadKey(call.Header, idemhttp.HeaderKey, s.config.RequireUUID)
	if err != nil {
		bad := new(idem.KeyError)
		errors.As(err, &bad)
		if mode == Allow && bad.Reason == idem.RejectMissing {
			return s.unprotected(ctx, call, handler, err)
		}
		s.guard.Reject(kind, bad)
		return s.refuse(ctx, call, protocol.RefuseKey("idempotency-key", bad))
	}
	key := idem.Key{ID: id}
	if key.Scope, err = s.scope(ctx, call); err != nil {
		s.guard.Reject(kind, &idem.KeyError{Reason: idem.RejectNoScope, Detail: err.Error()})
		return s.refuse(ctx, call, protocol.RefuseScope())
	}
	caller, admitted := s.credentials.Identify(call.Header, func() string { return call.Caller })
	if !admitted {
		s.guard.Reject(kind, &idem.KeyError{Reason: idem.RejectNoCredentials, Detail: protocol.ErrAnonymous.Error()})
		return s.refuse(ctx, call, protocol.RefuseAnonymous())
	}
	message, err := request()
	switch {
	case errors.Is(err, errSetup):
		return s.refuse(ctx, call, protocol.RefuseSetup())
	case err != nil:
		return Answer{Reply: &Reply{Status: s.statusOf(err)}}
	}
	parts := append(Parts(message), idem.Part{Name: "method", Data: []byte(call.Method)})
	return s.protect(ctx, call, key, caller.AppendTo(parts), handler)
}

func (s *Server) scope(ctx context.Context, call *Call) (string, error) {
	if s.config.Scope != nil {
		return s.config.Scope(ctx, call)
	}
	return callScope(ctx, call)
}

// protect runs the call under its key, with a context that follows the client's until the handler begins.
func (s *Server) protect(parent context.Context, call *Call, key idem.Key, parts idem.Parts, handler func(context.Context) (*Reply, error)) Answer {
	x := &exchange{s: s, call: call, handler: handler}
	key, err := s.storedKey(parent, call, key)
	if err != nil {
		return x.answer(parent, nil, err)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	defer cancel(nil)
	x.detach = context.AfterFunc(parent, func() { cancel(context.Cause(parent)) })
	defer x.detach()

	opts := append(make([]idem.CallOption, 0, len(s.call)+2), s.call...)
	if wait := s.waitOf(parent, call); wait > 0 {
		opts = append(opts, idem.WithWait(wait))
	}
	if id := protocol.TraceID(call.Header); id != "" {
		opts = append(opts, idem.WithTraceID(id))
	}
	res, err := idem.Do(ctx, s.guard, key, parts, x.run, opts...)
	return x.answer(parent, &res.Record, err)
}

// answer is what the client gets when the guard has decided.
func (x *exchange) answer(ctx context.Context, rec *idem.Record, err error) Answer {
	s, call := x.s, x.call
	switch {
	case x.ran:
		return s.executed(ctx, call, rec, err)
	case err == nil, errors.Is(err, idem.ErrFailed), errors.Is(err, idem.ErrValueNotKept):
		return s.replay(ctx, call, rec)
	}
	why := protocol.Refuse(err, s.pace, call.Method, s.failsClosed)
	if why.Code == protocol.CodeUnavailable && s.config.FailOpen && ctx.Err() == nil && protocol.MayFailOpen(err) {
		return s.unprotected(ctx, call, x.handler, err)
	}
	return s.refuse(ctx, call, why)
}

// waitOf is how long the call may wait for an earlier one. It leaves a tenth of the time until the client's deadline: an
// answer that says when to come back is worth nothing to a client that has gone.
func (s *Server) waitOf(ctx context.Context, call *Call) time.Duration {
	wait := protocol.PreferredWait(call.Header, max(0, s.config.MaxWait))
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*9/10)
	}
	return wait
}

// exchange is one guarded call whose handler may run.
type exchange struct {
	s       *Server
	call    *Call
	handler func(context.Context) (*Reply, error)
	// detach takes the attempt's context off the client's. It reports false if that has ended already.
	detach func() bool
	ran    bool
}

// errGone releases the key of a client that hung up before the handler began: nothing was done, and a retry may come.
var errGone = errors.New("the client disconnected before the handler began")

// run is the guarded function. It returns the reply in its stored form, also beside an error, which is stored only if it
// is final.
func (x *exchange) run(ctx context.Context, _ *idem.Attempt) ([]byte, error) {
	if !x.detach() {
		return nil, idem.Retryable(errGone)
	}
	ctx, cancel := context.WithTimeout(ctx, x.s.config.HandlerTimeout)
	defer cancel()
	began := time.Now()
	x.ran = true
	reply, failure := x.handler(ctx)
	x.s.pace.Add(x.call.Method, time.Since(began))
	value, err := x.s.stored(reply, failure)
	if err != nil && failure == nil {
		return nil, idem.Unknown(err)
	}
	return value, failure
}

// stored is the form of a reply that is kept.
func (s *Server) stored(reply *Reply, failure error) ([]byte, error) {
	kept := *reply
	if failure != nil {
		kept.Status = s.statusOf(failure)
	}
	kept.Header, kept.Trailer = s.storedHeader(reply.Header), s.storedHeader(reply.Trailer)
	if size := kept.size(); kept.Omitted > 0 || size > max(0, s.config.MaxReply) {
		kept.Omitted, kept.Messages = max(size, kept.Omitted), nil
	}
	value, err := kept.MarshalBinary()
	if err != nil {
		return nil, fmt.Errorf("store the reply: %w", err)
	}
	return value, nil
}

func (s *Server) storedHeader(h http.Header) http.Header {
	var kept http.Header
	for _, name := range s.config.StoreHeaders {
		if values := h[name]; len(values) > 0 {
			if kept == nil {
				kept = make(http.Header)
			}
			kept[name] = values
		}
	}
	return kept
}

// classify says what an error of the handler means for the key: see the package documentation.
func (s *Server) classify(err error) idem.Outcome {
	if s.config.Classify != nil {
		if outcome := s.config.Classify(err); outcome != 0 {
			return outcome
		}
	}
	// A broken exchange does not override the handler's code: INVALID_ARGUMENT may wrap the
	// io.ErrUnexpectedEOF of a truncated document in the request.
	if outcome := idem.Classify(retry.DisregardBroken(err)); outcome != idem.OutcomeNothing {
		return outcome
	}
	st := s.statusOf(err)
	switch code.Code(st.GetCode()) {
	case code.Code_UNAUTHENTICATED, code.Code_PERMISSION_DENIED, code.Code_ABORTED, code.Code_UNIMPLEMENTED:
		return idem.OutcomeNothing
	case code.Code_RESOURCE_EXHAUSTED:
		if retry.AnswerTooLarge(err) { // a client within the handler got it after the work
			return idem.OutcomeUnknown
		}
		return idem.OutcomeNothing
	case code.Code_UNAVAILABLE: // also what a client within the handler says when its connection broke after the request
		if _, invited := RetryDelay(st); invited {
			return idem.OutcomeNothing
		}
		return idem.OutcomeUnknown
	case code.Code_CANCELLED, code.Code_DEADLINE_EXCEEDED:
		return idem.OutcomeUnknown
	case code.Code_UNKNOWN, code.Code_INTERNAL, code.Code_DATA_LOSS:
		if !s.failsClosed || idem.Classify(retry.DisregardInternal(err)) == idem.OutcomeUnknown {
			return idem.OutcomeUnknown
		}
	}
	return idem.OutcomePermanent
}
