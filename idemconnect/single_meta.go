package idemconnect

import (
	"errors"
	"slices"

	"connectrpc.com/connect"

	"github.com/idembolt/idem/idemhttp"
)

// withSingleMeta removes the second copy of idem's metadata from err and returns it. An idemgrpc server sends that of a
// final error in both the header and the trailer, which connect-go merges.
func withSingleMeta(err error) error {
	received, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return err
	}
	meta := received.Meta()
	for _, name := range []string{idemhttp.HeaderStatus, idemhttp.HeaderReplayed, idemhttp.HeaderExpires} {
		if len(meta[name]) > 1 {
			meta[name] = slices.Compact(slices.Clone(meta[name]))
		}
	}
	return err
}

// singleMetaConn applies withSingleMeta to the error that ends a stream.
type singleMetaConn struct{ connect.StreamingClientConn }

// Receive implements connect.StreamingClientConn.
func (c singleMetaConn) Receive(message any) error {
	return withSingleMeta(c.StreamingClientConn.Receive(message))
}
