package idemgrpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemrpc"
)

// Config says how calls are guarded. It needs Scope or Credentials, and by default guards every
// unary method that is not declared idempotent.
type Config = idemrpc.Config

// Server has the interceptors of a server. It is safe for concurrent use.
type Server struct {
	rpc            *idemrpc.Server
	storesMetadata bool
}

// NewServer returns interceptors that work on g. The error names the field of the configuration that is not allowed.
func NewServer(g *idem.Guard, c Config) (*Server, error) {
	rpc, err := idemrpc.NewServer(g, c, statusOf)
	if err != nil {
		return nil, fmt.Errorf("idemgrpc: %w", err)
	}
	return &Server{rpc: rpc, storesMetadata: len(c.StoreHeaders) > 0}, nil
}

// Unary is a grpc.UnaryServerInterceptor.
func (s *Server) Unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (reply any, err error) {
	call := incoming(ctx, info.FullMethod, false)
	if !s.rpc.Guards(call) {
		return handler(ctx, request)
	}
	answer := s.rpc.Unary(ctx, call, request, func(ctx context.Context) (*idemrpc.Reply, error) {
		ctx, sent := s.recordMetadata(ctx)
		reply, err = handler(ctx, request)
		if err != nil {
			reply = nil
		}
		header, trailer := sent.snapshot()
		return idemrpc.ReplyOf(reply, header, trailer), err
	})
	if answer.Ran {
		sendAbout(ctx, answer, err != nil)
		return reply, withoutMark(err)
	}
	if err := finish(ctx, answer); err != nil {
		return nil, err
	}
	return answer.Messages[0], nil
}

// finish sends what an answer without a handler has beside its messages, and returns its error.
func finish(ctx context.Context, answer idemrpc.Answer) error {
	sendAbout(ctx, answer, answer.Reply.Status.GetCode() != 0)
	if len(answer.Reply.Header) > 0 {
		sendHeader(ctx, toMetadata(answer.Reply.Header))
	}
	if len(answer.Reply.Trailer) > 0 {
		_ = grpc.SetTrailer(ctx, toMetadata(answer.Reply.Trailer))
	}
	if delay, ok := idemrpc.RetryDelay(answer.Reply.Status); ok { // what retries by a service config go by
		_ = grpc.SetTrailer(ctx, metadata.Pairs("grpc-retry-pushback-ms", strconv.FormatInt(delay.Milliseconds(), 10)))
	}
	return status.ErrorProto(answer.Reply.Status)
}

// sendAbout reports the key's outcome. An error carries it in the trailer, and in the header too only if it is final, because
// gRPC never retries a call that has received a header.
func sendAbout(ctx context.Context, answer idemrpc.Answer, failed bool) {
	about := metadata.Pairs(answer.About...)
	if !failed {
		sendHeader(ctx, about)
		return
	}
	_ = grpc.SetTrailer(ctx, about)
	if answer.Final {
		_ = grpc.SetHeader(ctx, about) // fails if the handler has sent its header
	}
}

// sendHeader sends the header as a trailer if the handler has sent one itself. A client that is gone cannot be told.
func sendHeader(ctx context.Context, header metadata.MD) {
	if grpc.SetHeader(ctx, header) != nil {
		_ = grpc.SetTrailer(ctx, header)
	}
}

// incoming returns the call whose handler is given ctx.
func incoming(ctx context.Context, method string, stream bool) *idemrpc.Call {
	md, _ := metadata.FromIncomingContext(ctx)
	call := &idemrpc.Call{Method: method, Header: toHeader(md), Stream: stream}
	if p, ok := peer.FromContext(ctx); ok {
		call.Caller = callerOf(p.AuthInfo)
	}
	return call
}

func toHeader(md metadata.MD) http.Header {
	h := make(http.Header, len(md))
	for name, values := range md {
		h[http.CanonicalHeaderKey(name)] = values
	}
	return h
}

func toMetadata(h http.Header) metadata.MD {
	md := make(metadata.MD, len(h))
	for name, values := range h {
		md[strings.ToLower(name)] = values
	}
	return md
}

// statusOf is the status that gRPC makes of an error.
func statusOf(err error) *statuspb.Status {
	err = withoutMark(err)
	if st, ok := status.FromError(err); ok {
		return st.Proto()
	}
	return status.FromContextError(err).Proto()
}

// withoutMark takes off what says the same as the error within, as idem.Permanent and the like do: gRPC would put its text
// around that of the status.
func withoutMark(err error) error {
	for {
		inner := errors.Unwrap(err)
		_, hasStatus := err.(interface{ GRPCStatus() *status.Status })
		if hasStatus || inner == nil || inner.Error() != err.Error() {
			return err
		}
		err = inner
	}
}
