package idemgrpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/idembolt/idem/idemrpc"
)

// Stream is a grpc.StreamServerInterceptor.
func (s *Server) Stream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	ctx := stream.Context()
	call := incoming(ctx, info.FullMethod, true)
	if !s.rpc.Guards(call) {
		return handler(server, stream)
	}
	answer := s.rpc.Stream(ctx, call, messages{stream}, func(ctx context.Context, guarded idemrpc.Stream) (*idemrpc.Reply, error) {
		ctx, sent := s.recordMetadata(ctx)
		err = handler(server, &guardedStream{ServerStream: stream, ctx: ctx, messages: guarded, sent: sent})
		header, trailer := sent.snapshot()
		return idemrpc.ReplyOf(nil, header, trailer), err
	})
	if answer.Ran {
		sendAbout(ctx, answer, err != nil)
		return withoutMark(err)
	}
	status := finish(ctx, answer)
	for _, message := range answer.Messages {
		if err := stream.SendMsg(message); err != nil {
			return err
		}
	}
	return status
}

// messages is a stream as idemrpc has it.
type messages struct{ stream grpc.ServerStream }

func (m messages) Receive(message any) error { return m.stream.RecvMsg(message) }
func (m messages) Send(message any) error    { return m.stream.SendMsg(message) }

// guardedStream is what the handler of a guarded stream uses.
type guardedStream struct {
	grpc.ServerStream
	ctx      context.Context
	messages idemrpc.Stream
	sent     *sentMetadata
}

func (g *guardedStream) Context() context.Context        { return g.ctx }
func (g *guardedStream) RecvMsg(message any) error       { return g.messages.Receive(message) }
func (g *guardedStream) SendMsg(message any) error       { return g.messages.Send(message) }
func (g *guardedStream) SetHeader(md metadata.MD) error  { return g.sent.SetHeader(md) }
func (g *guardedStream) SendHeader(md metadata.MD) error { return g.sent.SendHeader(md) }
func (g *guardedStream) SetTrailer(md metadata.MD)       { _ = g.sent.SetTrailer(md) }
