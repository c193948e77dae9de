package idemgrpc

import (
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/core/retry"
)

// try observes how far one try of a call gets. Its status does not show that: gRPC reports a refused
// and a broken connection alike as UNAVAILABLE.
type try struct {
	server  peer.Peer   // empty unless a stream was opened
	header  metadata.MD // empty unless the server sent one
	trailer metadata.MD // empty unless the server ended the stream with a status
}

// observe adds the options that fill t.
func (t *try) observe(opts []grpc.CallOption) []grpc.CallOption {
	return append(slices.Clip(opts), grpc.Peer(&t.server), grpc.Header(&t.header), grpc.Trailer(&t.trailer))
}

// opened reports whether the request may have left.
func (t *try) opened() bool { return t.server.Addr != nil }

// unanswered reports whether the try, which returned err, may have lost its connection or its
// stream. A proxy reports that as UNAVAILABLE without RetryInfo.
func (t *try) unanswered(err error) bool {
	st := status.Convert(err)
	_, invited := idemrpc.RetryDelay(st.Proto())
	return t.opened() && (st.Code() == codes.Unavailable && !invited || st.Code() == codes.Internal && len(t.trailer) == 0)
}

// progress is how far the tries of a call have got together.
type progress struct{ opened, lost bool }

// try makes one try with the options that observe it.
func (p *progress) try(opts []grpc.CallOption, send func(...grpc.CallOption) error) error {
	var t try
	err := send(t.observe(opts)...)
	p.opened = p.opened || t.opened()
	p.lost = p.lost || t.unanswered(err)
	if len(t.header) > 0 || len(t.trailer) > 0 {
		return fromServer(err)
	}
	return err
}

// explain lets idem.Classify see that an UNAVAILABLE call has sent nothing, if that is so.
func (p *progress) explain(err error) error {
	if p.opened || status.Code(err) != codes.Unavailable {
		return err
	}
	return &unsentError{err}
}

// unsentError is err, except that it is no broken exchange.
type unsentError struct{ err error }

func (e *unsentError) Error() string { return e.err.Error() }
func (e *unsentError) Unwrap() error { return retry.DisregardBroken(e.err) }

// GRPCStatus preserves the message, as that of cutOffError does.
func (e *unsentError) GRPCStatus() *status.Status { return status.Convert(e.err) }
