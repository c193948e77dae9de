package idemconnect_test

import (
	"context"
	"errors"
	"net/http"

	connectv1 "connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// Commit e90f74e8, which used Connect v1, ran this file to write testdata/upgrade/e90f74e8. Never
// change the keys or inputs of a case.

func upgradeCases() stored.Cases {
	declined := connectv1.NewError(connectv1.CodeFailedPrecondition, errors.New("declined"))
	if detail, err := connectv1.NewErrorDetail(&paymentspb.FindRequest{Id: "17"}); err == nil {
		declined.AddDetail(detail)
	}
	declined.Meta().Set("Region", "eu")
	return stored.Cases{
		"reply":   upgradeCall(nil),
		"json":    upgradeCall(nil, connectv1.WithProtoJSON()),
		"grpc":    upgradeCall(nil, connectv1.WithGRPC()),
		"failure": upgradeCall(declined),
		"unknown": upgradeCall(idem.Unknown(errors.New("lost"))),
		"stream":  upgradeStream,
	}
}

// upgradeServer returns the URL of a guarded server.
func upgradeServer(r *stored.Run, p *payments) string {
	s, err := idemconnect.NewServer(r.Guard, idemconnect.Config{
		Credentials: []string{"Authorization", "Cookie"}, StoreHeaders: []string{"Region"},
		Methods: map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeAllProcedure: idemrpc.Require},
	})
	require.NoError(r, err)
	return serve(r, handlerOf(p, s)).URL
}

func upgradeRequest[T any](r *stored.Run, message *T) *connectv1.Request[T] {
	request := connectv1.NewRequest(message)
	request.Header().Set("Idempotency-Key", r.Key.ID)
	request.Header().Set("Authorization", "Bearer ann")
	return request
}

// upgradeCall makes a call, and then one with another amount under the same key.
func upgradeCall(failure error, opts ...connectv1.ClientOption) func(*stored.Run) {
	return func(r *stored.Run) {
		url := upgradeServer(r, &payments{charge: func(_ context.Context, request *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
			return &paymentspb.ChargeReply{Id: r.Effect(), Labels: request.GetLabels(), Receipt: []byte{0, 255}}, failure
		}})
		client := connectv1.NewClient[paymentspb.ChargeRequest, paymentspb.ChargeReply](http2(r), url+paymentspbconnect.PaymentsChargeProcedure, opts...)
		for _, cents := range []int64{1999, 5} {
			request := &paymentspb.ChargeRequest{Order: "é", Cents: cents, Labels: map[string]string{"b": "1", "a": ""}}
			reply, err := client.CallUnary(r.Context(), upgradeRequest(r, request))
			var header http.Header
			if e, failed := errors.AsType[*connectv1.Error](err); failed {
				r.Observe(e.Code(), len(e.Details()))
				header = e.Meta()
			} else {
				r.Observe(reply.Msg.GetId(), reply.Msg.GetLabels(), reply.Msg.GetReceipt())
				header = reply.Header()
			}
			r.Observe(header.Get("Idempotency-Status"), header.Values("Region"))
		}
	}
}

func upgradeStream(r *stored.Run) {
	url := upgradeServer(r, &payments{chargeAll: chargeEach})
	client := connectv1.NewClient[paymentspb.ChargeAllRequest, paymentspb.ChargeReply](http2(r), url+paymentspbconnect.PaymentsChargeAllProcedure)
	request := &paymentspb.ChargeAllRequest{Charges: []*paymentspb.ChargeRequest{order("1", 1), order("2", 1)}}
	stream, err := client.CallServerStream(r.Context(), upgradeRequest(r, request))
	require.NoError(r, err)
	for stream.Receive() {
		r.Observe(stream.Msg().GetId())
	}
	require.NoError(r, errors.Join(stream.Err(), stream.Close()))
	r.Observe(stream.ResponseHeader().Get("Idempotency-Status"), stream.ResponseHeader().Values("Region"))
}
