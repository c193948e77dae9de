package idemgrpc

import (
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// try observes how far one try of a call gets. Its status does not show that: gRPC reports a refused
// and a broken connection alike as UNAVAILABLE.
type try struct {
	server  peer.Peer   // empty unless a stream was opened
	trailer metadata.MD // empty unless the server ended the stream with a status
}

// observe adds the options that fill t.
func (t *try) observe(opts []grpc.CallOption) []grpc.CallOption {
	return append(slices.Clip(opts), grpc.Peer(&t.server), grpc.Trailer(&t.trailer))
}

// unanswered reports whether the try, which returned err, lost its connection or its stream.
func (t *try) unanswered(err error) bool {
	code := status.Code(err)
	return (code == codes.Unavailable || code == codes.Internal) && t.server.Addr != nil && len(t.trailer) == 0
}
