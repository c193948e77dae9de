package idemgrpc

import (
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem/internal/core/retry"
)

// fromServer lets idem.Classify see that a send limit in err is the server's, which follows the
// work. The client reports its own limit in the same words. Other errors are returned unchanged.
func fromServer(err error) error {
	if !isSendLimit(err) {
		return err
	}
	return &cutOffError{err, retry.ErrAnswerTooLarge}
}

func isSendLimit(err error) bool {
	st := status.Convert(err)
	return retry.IsSendLimit(uint32(st.Code()), st.Message())
}

// watchedStream applies fromServer to the error that ends a stream.
type watchedStream struct {
	grpc.ClientStream
	refused atomic.Bool // the client's send limit has ended the stream, and RecvMsg repeats that error
}

// SendMsg implements grpc.ClientStream.
func (s *watchedStream) SendMsg(message any) error {
	err := s.ClientStream.SendMsg(message)
	if isSendLimit(err) {
		s.refused.Store(true)
	}
	return err
}

// RecvMsg implements grpc.ClientStream.
func (s *watchedStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if s.refused.Load() {
		return err
	}
	return fromServer(err)
}
