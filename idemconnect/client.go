package idemconnect

import (
	"context"

	"connectrpc.com/connect/v2"

	"github.com/idembolt/idem/idemrpc"
)

// ClientConfig says which calls get a key and how they are tried again.
type ClientConfig = idemrpc.ClientConfig

// NewClient returns an interceptor that puts a key on unary calls and tries them again under it. A
// stream gets only the key of its context, and is not tried again. Use it only with servers that
// heed keys. It is safe for concurrent use.
//
// Place it before any retry interceptor. In the other order, only the sequential retries of a
// failed call share a key. The key is not written to the caller's connect.CallInfo, so a context
// that is used again makes another call, with another key.
//
// If the key is random, CodeDeadlineExceeded and CodeCanceled also match the corresponding context
// errors, and any error matches io.ErrUnexpectedEOF once a try may have lost its answer, because
// running a guarded function again would send another key. See idem.Classify for the errors that
// interrupt its key.
func NewClient(c ClientConfig) connect.ClientInterceptor {
	rpc := idemrpc.NewClient(c, receivedStatusOf)
	return func(next connect.ClientFunc) connect.ClientFunc {
		return (&client{rpc: rpc, next: next}).open
	}
}

// WithKey returns a context whose guarded calls are sent under this key, 1 to 255 printable ASCII characters, for keys that
// must outlive the process. A key stands for one call: its retries share the context or one derived from it, another call
// needs another key. Without one each call gets a random key.
func WithKey(ctx context.Context, key string) context.Context { return idemrpc.WithKey(ctx, key) }

// client is the interceptor in one chain.
type client struct {
	rpc    *idemrpc.Client
	next   connect.ClientFunc
	failed failedCalls
}

func (c *client) open(ctx context.Context, spec connect.Spec) (connect.ClientStream, error) {
	info, ok := connect.CallInfoForClientContext(ctx)
	if !ok { // only a call that no connect.Client has made
		ctx, info = connect.NewClientContext(ctx)
	}
	header, err := c.rpc.Header(ctx, callOf(spec, info))
	if err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err.Error()).WithCause(err).WithRemote()
	}
	call := outgoing{client: c, spec: spec, info: info, header: header}
	switch {
	case header == nil:
		return c.openNext(ctx, spec)
	case spec.StreamType == connect.StreamTypeUnary:
		return newUnaryCall(ctx, call), nil
	default:
		return &keyedStream{ctx: ctx, outgoing: call}, nil
	}
}

func (c *client) openNext(ctx context.Context, spec connect.Spec) (connect.ClientStream, error) {
	stream, err := c.next(ctx, spec)
	if err != nil {
		return nil, err
	}
	return watchedStream{stream}, nil
}

// watchedStream applies fromServer to the error that ends a stream.
type watchedStream struct{ connect.ClientStream }

// Receive implements connect.ClientStream.
func (s watchedStream) Receive(message any) error {
	return fromServer(s.ClientStream.Receive(message))
}
