package idemrpc

import (
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"
)

// Stream is what a handler does with the messages of a stream.
type Stream interface {
	Receive(message any) error
	Send(message any) error
}

// Stream answers a stream that Guards has reported true for, by its first message. The handler is called with the stream
// that it is to use. It returns the metadata that it has sent, and its error as it is.
//
// It also answers a unary call whose request arrives on a stream, as in Connect. That handler only
// receives from the stream, and returns its whole reply, as for Unary.
func (s *Server) Stream(ctx context.Context, call *Call, with Stream, handler func(context.Context, Stream) (*Reply, error)) Answer {
	guarded := &guardedStream{Stream: with, limit: max(0, s.config.MaxReply)}
	return s.serve(ctx, call, func() (proto.Message, error) { return guarded.receiveFirst(call) },
		func(ctx context.Context) (*Reply, error) {
			reply, err := handler(ctx, guarded)
			if !call.Stream {
				return reply, err
			}
			sent := guarded.sent
			sent.Header, sent.Trailer = reply.Header, reply.Trailer
			return &sent, err
		})
}

// guardedStream gives the handler the first message again and keeps what it sends. One goroutine may receive while another
// one sends.
type guardedStream struct {
	Stream
	guarded bool          // the first message was received
	first   proto.Message // nil once the handler has it
	end     error         // in place of the first message: the client has sent none
	sent    Reply
	size    int // of the messages sent
	limit   int
	gone    bool // the client
}

// errSetup is returned for messages that cannot be compared or kept.
var errSetup = errors.New("the call cannot be guarded")

func (g *guardedStream) receiveFirst(call *Call) (proto.Message, error) {
	first, err := call.newRequest()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errSetup, err)
	}
	g.guarded = true
	switch err := g.Stream.Receive(first); {
	case errors.Is(err, io.EOF):
		g.end = err
		return nil, nil
	case err != nil:
		return nil, err
	}
	g.first = first
	return first, nil
}

// Receive gives the next message of the client.
func (g *guardedStream) Receive(message any) error {
	switch {
	case g.end != nil:
		return g.end
	case g.first == nil:
		return g.Stream.Receive(message)
	}
	to, ok := message.(proto.Message)
	if !ok || to.ProtoReflect().Type() != g.first.ProtoReflect().Type() {
		return fmt.Errorf("%w: the method takes %T, the handler %T", errSetup, g.first, message)
	}
	proto.Reset(to)
	proto.Merge(to, g.first)
	g.first = nil
	return nil
}

// Send keeps the message and sends it. That the client is gone does not stop the handler: the repeat gets the rest.
func (g *guardedStream) Send(message any) error {
	if !g.guarded {
		return g.Stream.Send(message)
	}
	m, ok := message.(proto.Message)
	if !ok {
		return fmt.Errorf("%w: %T is not a message of protobuf", errSetup, message)
	}
	if err := g.sent.add(m); err != nil {
		return err
	}
	g.size += len(g.sent.Messages[len(g.sent.Messages)-1])
	if g.size > g.limit {
		g.sent.Omitted, g.sent.Messages = g.size, nil
	}
	g.gone = g.gone || g.Stream.Send(message) != nil
	return nil
}
