package idemconnect

import (
	"context"
	"net/http"
	"slices"

	"connectrpc.com/connect/v2"
)

// outgoing is a call that has a key.
type outgoing struct {
	client *client
	spec   connect.Spec
	info   *connect.CallInfo // the caller's
	header http.Header       // what this package adds to it
}

// openTry opens a stream with a separate CallInfo. A key in the caller's would outlive the call,
// and be sent with every later call under the same context.
func (o *outgoing) openTry(ctx context.Context) (*try, error) {
	ctx, own := connect.NewClientContext(ctx)
	add(own.RequestHeader(), o.header)
	for name, values := range o.info.RequestHeader().All() {
		own.RequestHeader().SetValues(name, slices.Clone(values))
	}
	replace(o.info.ResponseHeader(), nil) // of an earlier try
	replace(o.info.ResponseTrailer(), nil)
	o.info.Spec = o.spec
	stream, err := o.client.openNext(ctx, o.spec)
	if err != nil {
		return nil, err
	}
	t := &try{ClientStream: stream, own: own, caller: o.info, oneReply: o.spec.StreamType&connect.StreamTypeServer == 0}
	t.reportTransport()
	return t, nil
}

// try is one stream of a call. It passes on what the transport reports to the caller's CallInfo.
type try struct {
	connect.ClientStream
	own, caller *connect.CallInfo
	oneReply    bool
	received    bool
}

func (t *try) reportTransport() {
	to, from := t.caller, t.own
	to.PeerAddr, to.Protocol, to.Codec = from.PeerAddr, from.Protocol, from.Codec
	to.RequestEncoding, to.TransportInfo = from.RequestEncoding, from.TransportInfo
}

// Send implements connect.ClientStream.
func (t *try) Send(message any) error {
	err := t.ClientStream.Send(message)
	t.caller.SendStats = t.own.SendStats
	return err
}

// Receive implements connect.ClientStream.
func (t *try) Receive(message any) error {
	err := t.ClientStream.Receive(message)
	t.caller.ReceiveStats = t.own.ReceiveStats
	if !t.received {
		t.received, t.caller.ResponseEncoding = true, t.own.ResponseEncoding
		replace(t.caller.ResponseHeader(), t.own.ResponseHeader())
	}
	if err != nil || t.oneReply {
		replace(t.caller.ResponseTrailer(), t.own.ResponseTrailer())
	}
	return err
}
