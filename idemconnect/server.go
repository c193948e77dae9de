package idemconnect

import (
	"context"
	"fmt"
	"math"
	"strconv"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemrpc"
)

// Config says how calls are guarded. It needs Scope or Credentials, and by default guards every unary method that is not declared idempotent.
type Config = idemrpc.Config

// NewServer returns an interceptor that works on g, and is safe for concurrent use. The error names
// the field of the configuration that is not allowed.
func NewServer(g *idem.Guard, c Config) (connect.ServerInterceptor, error) {
	rpc, err := idemrpc.NewServer(g, c, sentStatusOf)
	if err != nil {
		return nil, fmt.Errorf("idemconnect: %w", err)
	}
	return func(next connect.ServerFunc) connect.ServerFunc { return server{rpc, next}.serve }, nil
}

// server is the interceptor in front of one handler.
type server struct {
	rpc  *idemrpc.Server
	next connect.ServerFunc
}

// incoming is a guarded call.
type incoming struct {
	call   *idemrpc.Call
	spec   connect.Spec
	info   *connect.CallInfo
	stream connect.ServerStream
}

func (s server) serve(ctx context.Context, spec connect.Spec, stream connect.ServerStream) error {
	info, ok := connect.CallInfoForServerContext(ctx)
	if !ok {
		return connect.NewError(connect.CodeInternal, "the interceptor is used outside of a connect.Server")
	}
	in := incoming{callOf(spec, info), spec, info, stream}
	switch {
	case !s.rpc.Guards(in.call):
		return s.next(ctx, spec, stream)
	case in.call.Stream:
		return s.serveStream(ctx, in)
	default:
		return s.serveUnary(ctx, in)
	}
}

func (s server) serveUnary(ctx context.Context, in incoming) (err error) {
	var held heldReply
	answer := s.rpc.Stream(ctx, in.call, in.stream, func(ctx context.Context, guarded idemrpc.Stream) (*idemrpc.Reply, error) {
		held.Stream = guarded
		if err = s.next(ctx, in.spec, &held); err != nil {
			held.message = nil
		}
		return in.replyOf(held.message), err
	})
	if !answer.Ran {
		return in.answer(answer)
	}
	tell(in.ownMetadata(err != nil), answer.About)
	if held.message == nil {
		return err
	}
	return in.stream.Send(held.message)
}

func (s server) serveStream(ctx context.Context, in incoming) (err error) {
	sending := &sendingStream{ServerStream: in.stream}
	answer := s.rpc.Stream(ctx, in.call, sending, func(ctx context.Context, guarded idemrpc.Stream) (*idemrpc.Reply, error) {
		err = s.next(ctx, in.spec, guardedStream{guarded, sending})
		return in.replyOf(nil), err
	})
	if !answer.Ran {
		return in.answer(answer)
	}
	tell(in.info.ResponseTrailer(), answer.About) // the header may have been sent
	if sending.err != nil {
		return sending.err // the client lacks messages, whatever the handler has returned
	}
	return err
}

// heldReply is the stream of a unary handler. It holds the reply back until that is stored.
type heldReply struct {
	idemrpc.Stream
	message any
}

// SendHeaders does nothing, because the headers of a unary call leave with its reply.
func (h *heldReply) SendHeaders() error { return nil }

// Send keeps a copy of message, which the handler may reuse afterwards.
func (h *heldReply) Send(message any) error {
	if h.message != nil {
		return connect.NewError(connect.CodeInternal, "unary response has multiple messages")
	}
	h.message = message
	if m, ok := message.(proto.Message); ok {
		h.message = proto.Clone(m)
	}
	return nil
}

// sendingStream keeps the error of Send, which the handler of a guarded stream does not get.
type sendingStream struct {
	connect.ServerStream
	err error
}

// Send implements connect.ServerStream.
func (s *sendingStream) Send(message any) error {
	s.err = s.ServerStream.Send(message)
	return s.err
}

// guardedStream is what the handler of a guarded stream uses.
type guardedStream struct {
	idemrpc.Stream
	headers connect.ServerStream
}

// SendHeaders does not fail: as with Send, a client that is gone does not stop the handler.
func (g guardedStream) SendHeaders() error {
	_ = g.headers.SendHeaders()
	return nil
}

// callOf returns what both sides know of a call.
func callOf(spec connect.Spec, info *connect.CallInfo) *idemrpc.Call {
	return &idemrpc.Call{
		Method: spec.Procedure, Header: toHTTP(info.RequestHeader()), Stream: spec.StreamType != connect.StreamTypeUnary,
		Safe: spec.IdempotencyLevel != connect.IdempotencyUnknown,
	}
}

// replyOf returns the reply with this message, which may be nil, and the handler's metadata.
func (in incoming) replyOf(message any) *idemrpc.Reply {
	return idemrpc.ReplyOf(message, toHTTP(in.info.ResponseHeader()), toHTTP(in.info.ResponseTrailer()))
}

// ownMetadata returns where this package adds its metadata. A header would keep a gRPC-Web error from being trailers-only,
// which retry policies require. Connect cannot send trailers-only responses in plain gRPC.
func (in incoming) ownMetadata(failed bool) *connect.Header {
	if failed && in.info.Protocol == connect.ProtocolNameGRPCWeb {
		return in.info.ResponseTrailer()
	}
	return in.info.ResponseHeader()
}

// answer sends an answer without a handler, and returns its error.
func (in incoming) answer(answer idemrpc.Answer) error {
	own := in.ownMetadata(answer.Reply.Status.GetCode() != 0 && len(answer.Messages) == 0)
	tell(own, answer.About)
	add(in.info.ResponseHeader(), answer.Reply.Header)
	add(in.info.ResponseTrailer(), answer.Reply.Trailer)
	if delay, ok := idemrpc.RetryDelay(answer.Reply.Status); ok { // for clients that know HTTP only
		own.Set("Retry-After", strconv.Itoa(int(math.Ceil(delay.Seconds()))))
	}
	for _, message := range answer.Messages {
		if err := in.stream.Send(message); err != nil {
			return err
		}
	}
	return errorOf(answer.Reply.Status)
}
