package idemconnect

import (
	"context"
	"io"
	"maps"

	"connectrpc.com/connect"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/protocol"
)

// ClientConfig says which calls get a key and how they are tried again.
type ClientConfig = idemrpc.ClientConfig

// Client is a connect.Interceptor for clients. It is safe for concurrent use.
type Client struct{ rpc *idemrpc.Client }

var _ connect.Interceptor = (*Client)(nil)

// NewClient returns an interceptor that puts a key on calls and tries them again under it. Use it only with servers that heed
// keys.
func NewClient(c ClientConfig) *Client { return &Client{idemrpc.NewClient(c, receivedStatusOf)} }

// WithKey returns a context whose guarded calls are sent under this key, 1 to 255 printable ASCII characters, for keys that
// must outlive the process. A key stands for one call: its retries share the context or one derived from it, another call
// needs another key. Without one each call gets a random key.
func WithKey(ctx context.Context, key string) context.Context { return idemrpc.WithKey(ctx, key) }

// WrapUnary puts a key on unary calls and tries them again. A program that sends the same connect.Request once more makes
// another call, with another key. Place it before any retry interceptor. In the other order, only the sequential retries of
// a failed call share a key.
//
// If the key is random, CodeDeadlineExceeded and CodeCanceled also match the corresponding context errors, and any
// error matches io.ErrUnexpectedEOF once a try may have lost its answer, because running a guarded
// function again would send another key. See idem.Classify for the errors that interrupt its key.
func (c *Client) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (reply connect.AnyResponse, err error) {
		if !request.Spec().IsClient {
			return next(ctx, request)
		}
		outermost := ctx.Value(sending{}) != request
		_, given := protocol.KeyOf(ctx)
		if key := addedKeyOf(request.Header()); outermost && key != nil && (given || !key.isRetry(request)) {
			delete(request.Header(), idemhttp.HeaderKey) // of an earlier call
		}
		ctx = context.WithValue(ctx, sending{}, request)
		header, err := c.rpc.Header(ctx, callOf(request.Spec(), request.Header()))
		if err != nil {
			return nil, connect.NewError(connect.CodeInvalidArgument, err)
		}
		if header == nil {
			reply, err = next(ctx, request)
			return reply, withSingleMeta(err)
		}
		maps.Copy(request.Header(), header)
		if len(header) > 0 {
			registerKey(request.Header())
		}
		lost := false
		err = c.rpc.Try(ctx, func() error {
			reply, err = next(ctx, request)
			lost = lost || err != nil && ctx.Err() == nil && idem.Classify(retry.DisregardInternal(err)) == idem.OutcomeUnknown
			return withSingleMeta(err)
		})
		key := addedKeyOf(request.Header())
		if key != nil {
			key.finish(request, err)
		}
		random := key != nil && !given
		if random {
			err = withContextError(err)
		}
		// Under the caller's own key, only the server's answer resolves an earlier try.
		if err != nil && lost && (random || !connect.IsWireError(err)) {
			err = alsoMatching(err, io.ErrUnexpectedEOF)
		}
		return reply, err
	}
}

// sending is the key of a context for the request of the call: where a client has this interceptor twice, the inner one must not
// give another key to each try of the outer one.
type sending struct{}

// WrapStreamingClient puts the key of the context on a stream and does not try again.
func (c *Client) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return func(ctx context.Context, spec connect.Spec) connect.StreamingClientConn {
		header, err := c.rpc.Header(ctx, callOf(spec, nil))
		if err != nil {
			ctx, cancel := context.WithCancel(ctx)
			cancel() // so that nothing is sent, whatever the program does with the stream
			return &refusedConn{next(ctx, spec), connect.NewError(connect.CodeInvalidArgument, err)}
		}
		conn := next(ctx, spec)
		maps.Copy(conn.RequestHeader(), header)
		return singleMetaConn{conn}
	}
}

// WrapStreamingHandler leaves handlers alone.
func (c *Client) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return next
}

// refusedConn is a stream whose key cannot be sent.
type refusedConn struct {
	connect.StreamingClientConn
	err error
}

func (r *refusedConn) Send(any) error    { return r.err }
func (r *refusedConn) Receive(any) error { return r.err }
