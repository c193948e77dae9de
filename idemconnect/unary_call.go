package idemconnect

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"connectrpc.com/connect/v2"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/protocol"
)

// unaryCall is a unary call with a key. Send starts the first try, and Receive makes the others.
type unaryCall struct {
	outgoing
	ctx    context.Context
	cancel context.CancelFunc

	started atomic.Bool
	sent    chan struct{} // closed when the first try has been started; Receive owns the rest then
	request any
	random  bool  // this package has chosen the key
	lost    bool  // a try may have lost its answer
	sendErr error // of the current try
	ended   bool
	current atomic.Pointer[try]
}

func newUnaryCall(ctx context.Context, call outgoing) *unaryCall {
	ctx, cancel := context.WithCancel(ctx)
	return &unaryCall{outgoing: call, ctx: ctx, cancel: cancel, sent: make(chan struct{})}
}

// SendHeaders does nothing, because the headers of a unary call leave with its request.
func (c *unaryCall) SendHeaders() error { return nil }

// Send leaves its failure to Receive, which may try again.
func (c *unaryCall) Send(request any) error {
	if c.started.Swap(true) {
		return io.EOF
	}
	defer close(c.sent)
	_, given := protocol.KeyOf(c.ctx)
	c.request = request
	c.random = !given && len(c.header) > 0 && !c.info.RequestHeader().Has(idemhttp.HeaderKey)
	if previous, isRetry := c.client.failed.take(c); isRetry && c.random {
		c.header, c.lost = previous.header, previous.lost
	}
	c.sendErr = c.start()
	return nil
}

// CloseSend fails a call that has no request. Each try closes its own stream.
func (c *unaryCall) CloseSend() error {
	if !c.started.Swap(true) {
		c.sendErr = connect.NewError(connect.CodeUnimplemented, "unary request has zero messages").WithRemote()
		close(c.sent)
	}
	return nil
}

// start opens a try and sends the request.
func (c *unaryCall) start() error {
	t, err := c.openTry(c.ctx)
	c.current.Store(t)
	if err != nil {
		return err
	}
	if err := t.Send(c.request); err != nil && !errors.Is(err, io.EOF) { // after io.EOF, Receive has the error
		return err
	}
	return t.CloseSend()
}

// finish receives the answer to the current try, and closes it.
func (c *unaryCall) finish(reply any) error {
	err := c.sendErr
	if t := c.current.Load(); t != nil {
		if err == nil {
			err = t.Receive(reply)
		}
		t.reportTransport() // again, because a later interceptor may have opened its stream late
		_ = t.Close()       // the outcome is known
	}
	if err != nil && c.ctx.Err() == nil && idem.Classify(retry.DisregardInternal(err)) == idem.OutcomeUnknown {
		c.lost = true
	}
	return err
}

// Receive implements connect.ClientStream.
func (c *unaryCall) Receive(reply any) error {
	select { // Send may run in another goroutine
	case <-c.sent:
	case <-c.ctx.Done():
		_ = c.CloseSend()
		<-c.sent
	}
	if c.ended {
		return io.EOF
	}
	c.ended = true
	defer c.cancel()
	first := true
	err := c.client.rpc.Try(c.ctx, func() error {
		if !first {
			c.sendErr = c.start()
		}
		first = false
		return c.finish(reply)
	})
	if err == nil {
		return nil
	}
	if c.random {
		c.client.failed.add(c)
		err = withContextError(err)
	}
	// Under the caller's own key, only the server's answer resolves an earlier try.
	if c.lost && (c.random || !isServersAnswer(err)) {
		err = alsoMatching(err, io.ErrUnexpectedEOF)
	}
	return err
}

// Close implements connect.ClientStream.
func (c *unaryCall) Close() error {
	c.cancel()
	if t := c.current.Load(); t != nil {
		_ = t.Close() // Receive reports the outcome
	}
	return nil
}
