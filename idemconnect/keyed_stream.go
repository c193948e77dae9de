package idemconnect

import (
	"context"
	"sync"

	"connectrpc.com/connect/v2"
)

// keyedStream is a stream with a key. It opens on its first use, because the caller may set headers
// until then.
type keyedStream struct {
	outgoing
	ctx context.Context

	once sync.Once
	try  *try
	err  error // why there is no try
}

func (s *keyedStream) use(operation func(*try) error) error {
	s.once.Do(func() { s.try, s.err = s.openTry(s.ctx) })
	if s.err != nil {
		return s.err
	}
	return operation(s.try)
}

// SendHeaders implements connect.ClientStream.
func (s *keyedStream) SendHeaders() error { return s.use((*try).SendHeaders) }

// Send implements connect.ClientStream.
func (s *keyedStream) Send(message any) error {
	return s.use(func(t *try) error { return t.Send(message) })
}

// CloseSend implements connect.ClientStream.
func (s *keyedStream) CloseSend() error { return s.use((*try).CloseSend) }

// Receive implements connect.ClientStream.
func (s *keyedStream) Receive(message any) error {
	return s.use(func(t *try) error { return t.Receive(message) })
}

// Close implements connect.ClientStream.
func (s *keyedStream) Close() error {
	s.once.Do(func() { s.err = connect.NewError(connect.CodeCanceled, "the stream is closed").WithRemote() })
	if s.try == nil {
		return nil
	}
	return s.try.Close()
}
