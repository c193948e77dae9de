package idemconnect

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strconv"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemrpc"
)

// Config says how calls are guarded. It needs Scope or Credentials, and by default guards every unary method that is not declared idempotent.
type Config = idemrpc.Config

// Server is a connect.Interceptor for handlers. It is safe for concurrent use.
type Server struct{ rpc *idemrpc.Server }

var _ connect.Interceptor = (*Server)(nil)

// NewServer returns an interceptor that works on g. The error names the field of the configuration that is not allowed.
func NewServer(g *idem.Guard, c Config) (*Server, error) {
	rpc, err := idemrpc.NewServer(g, c, statusOf)
	if err != nil {
		return nil, fmt.Errorf("idemconnect: %w", err)
	}
	return &Server{rpc}, nil
}

// WrapUnary guards unary handlers.
func (s *Server) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (reply connect.AnyResponse, err error) {
		call := callOf(request.Spec(), request.Header())
		call.Safe = call.Safe || request.HTTPMethod() == http.MethodGet
		if request.Spec().IsClient || !s.rpc.Guards(call) {
			return next(ctx, request)
		}
		info, ok := connect.CallInfoForHandlerContext(ctx)
		if !ok { // only a handler that Connect has not made
			return nil, connect.NewError(connect.CodeInternal, errNoCallInfo)
		}
		answer := s.rpc.Unary(ctx, call, request.Any(), func(ctx context.Context) (*idemrpc.Reply, error) {
			reply, err = next(ctx, request)
			if err != nil {
				return failed(err, info), err
			}
			return idemrpc.ReplyOf(reply.Any(), merged(info.ResponseHeader(), reply.Header()), merged(info.ResponseTrailer(), reply.Trailer())), nil
		})
		if answer.Ran {
			tell(ownMetadata(info, err != nil), answer.About)
			return reply, err
		}
		if err := finish(info, answer); err != nil {
			return nil, err
		}
		return connect.NewResponse(&repeated{answer.Messages[0]}), nil
	}
}

// repeated is a stored message. The type of a connect.Response must be known when the program is built, that of a stored
// message is known when the call comes; the codecs of Connect ask only for a proto.Message.
type repeated struct{ proto.Message }

// WrapStreamingHandler guards the streams that Config.Methods names.
func (s *Server) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) (err error) {
		call := callOf(conn.Spec(), conn.RequestHeader())
		if !s.rpc.Guards(call) {
			return next(ctx, conn)
		}
		answer := s.rpc.Stream(ctx, call, conn, func(ctx context.Context, guarded idemrpc.Stream) (*idemrpc.Reply, error) {
			err = next(ctx, &guardedConn{StreamingHandlerConn: conn, messages: guarded})
			return failed(err, conn), err
		})
		if answer.Ran { // its header may have been sent
			tell(conn.ResponseTrailer(), answer.About)
			return err
		}
		err = finish(conn, answer)
		for _, message := range answer.Messages {
			if err := conn.Send(message); err != nil {
				return err
			}
		}
		return err
	}
}

// WrapStreamingClient leaves clients alone.
func (s *Server) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// guardedConn is what the handler of a guarded stream uses.
type guardedConn struct {
	connect.StreamingHandlerConn
	messages idemrpc.Stream
}

func (g *guardedConn) Receive(message any) error { return g.messages.Receive(message) }
func (g *guardedConn) Send(message any) error    { return g.messages.Send(message) }

// callOf returns what both sides know of a call.
func callOf(spec connect.Spec, header http.Header) *idemrpc.Call {
	return &idemrpc.Call{
		Method: spec.Procedure, Header: header, Stream: spec.StreamType != connect.StreamTypeUnary,
		Safe: spec.IdempotencyLevel != connect.IdempotencyUnknown,
	}
}

// metadata is what is sent beside the messages of a call.
type metadata interface {
	Peer() connect.Peer
	ResponseHeader() http.Header
	ResponseTrailer() http.Header
}

// ownMetadata returns where this package adds its metadata. A header would keep a gRPC-Web error from being trailers-only,
// which retry policies require. Connect cannot send trailers-only responses in plain gRPC.
func ownMetadata(of metadata, failed bool) http.Header {
	if failed && of.Peer().Protocol == connect.ProtocolGRPCWeb {
		return of.ResponseTrailer()
	}
	return of.ResponseHeader()
}

// finish writes the metadata of an answer without a handler, and returns its error.
func finish(to metadata, answer idemrpc.Answer) error {
	own := ownMetadata(to, answer.Reply.Status.GetCode() != 0 && len(answer.Messages) == 0)
	tell(own, answer.About)
	add(to.ResponseHeader(), answer.Reply.Header)
	add(to.ResponseTrailer(), answer.Reply.Trailer)
	if delay, ok := idemrpc.RetryDelay(answer.Reply.Status); ok { // for clients that know HTTP only
		own["Retry-After"] = []string{strconv.Itoa(int(math.Ceil(delay.Seconds())))}
	}
	return errorOf(answer.Reply.Status)
}

// tell writes names and values in turn.
func tell(to http.Header, about []string) {
	for i := 0; i < len(about); i += 2 {
		to[about[i]] = about[i+1 : i+2 : i+2]
	}
}

func add(to, from http.Header) {
	for name, values := range from {
		to[name] = append(to[name], values...)
	}
}

func merged(a, b http.Header) http.Header {
	h := make(http.Header, len(a)+len(b))
	add(h, a)
	add(h, b)
	return h
}
