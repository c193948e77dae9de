package idemconnect_test

import (
	"context"
	"net"
	"net/http"
	"testing"

	connectv1 "connectrpc.com/connect"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/internal/testkit/rpctest"
)

// The core recognizes the errors of Connect v1 too, which a program may use without this package.

var v1Protocols = map[string]connectv1.ClientOption{
	"Connect":  connectv1.WithClientOptions(),
	"gRPC":     connectv1.WithGRPC(),
	"gRPC-Web": connectv1.WithGRPCWeb(),
}

func v1Call(link *http.Client, url, order string, opts ...connectv1.ClientOption) func(context.Context) error {
	client := connectv1.NewClient[paymentspb.ChargeRequest, paymentspb.ChargeReply](link, url+paymentspbconnect.PaymentsChargeProcedure, opts...)
	return func(ctx context.Context) error {
		_, err := client.CallUnary(ctx, connectv1.NewRequest(&paymentspb.ChargeRequest{Order: order}))
		return err
	}
}

func TestV1SizeLimits(t *testing.T) {
	t.Parallel()
	for name, protocol := range v1Protocols {
		t.Run(name, func(t *testing.T) {
			rpctest.SizeLimits(t, rpctest.Limited{HidesSender: true, Start: func(t *testing.T, l rpctest.Limits) func(context.Context) error {
				t.Helper()
				handle := func(_ context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
					if r.GetOrder() == "" { // v1 sends an empty body in place of a request that is too large
						return nil, connectv1.NewError(connectv1.CodeInvalidArgument, nil)
					}
					return &paymentspb.ChargeReply{Id: l.Handle()}, nil
				}
				server := serve(t, connectv1.NewUnaryHandlerSimple(paymentspbconnect.PaymentsChargeProcedure, handle,
					connectv1.WithReadMaxBytes(l.ServerReceive), connectv1.WithSendMaxBytes(l.ServerSend)))
				compression := connectv1.WithAcceptCompression("gzip", nil, nil)
				if l.Gzip {
					compression = connectv1.WithSendGzip()
				}
				return v1Call(http2(t), server.URL, l.Request, protocol, compression,
					connectv1.WithReadMaxBytes(l.ClientReceive), connectv1.WithSendMaxBytes(l.ClientSend))
			}})
		})
	}
}

func TestV1Errors(t *testing.T) {
	t.Parallel()
	retryInfo, err := connectv1.NewErrorDetail(new(errdetails.RetryInfo))
	require.NoError(t, err)
	unavailable := func(detail *connectv1.ErrorDetail) error {
		e := connectv1.NewError(connectv1.CodeUnavailable, nil)
		e.AddDetail(detail)
		return e
	}
	gateway := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) }))
	for name, tt := range map[string]struct {
		err  error
		want idem.Outcome
	}{
		"a gateway's timeout": {v1Call(http2(t), gateway.URL, "17")(t.Context()), idem.OutcomeUnknown},
		"a failed dial":       {connectv1.NewError(connectv1.CodeUnavailable, &net.OpError{Op: "dial", Err: net.ErrClosed}), idem.OutcomeNothing},
		"a quota":             {connectv1.NewWireError(connectv1.CodeResourceExhausted, nil), idem.OutcomeNothing},
		"RetryInfo":           {unavailable(retryInfo), idem.OutcomeNothing},
		"a nil detail":        {unavailable(nil), idem.OutcomeUnknown},
		"an empty detail":     {unavailable(new(connectv1.ErrorDetail)), idem.OutcomeUnknown},
		"zero":                {new(connectv1.Error), idem.OutcomeNothing},
	} {
		require.Equal(t, tt.want, idem.Classify(tt.err), name)
	}
}
