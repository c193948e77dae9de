package idemconnect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/rpctest"
)

func limitOptions(receive, send int, gzip bool) []connecthttp.Option {
	opts := []connecthttp.Option{connecthttp.WithReadMaxBytes(receive), connecthttp.WithSendMaxBytes(send)}
	if gzip {
		return append(opts, connecthttp.WithSendGzip())
	}
	return append(opts, connecthttp.WithCompressors())
}

func limitedClient(t *testing.T, l rpctest.Limits, protocol []connecthttp.Option, with ...connect.ClientInterceptor) paymentspbconnect.PaymentsClient {
	t.Helper()
	p := &payments{
		charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
			return &paymentspb.ChargeReply{Id: l.Handle()}, nil
		},
		chargeAll: func(_ context.Context, _ *paymentspb.ChargeAllRequest, stream paymentspbconnect.PaymentsChargeAllServerStream) error {
			return stream.Send(&paymentspb.ChargeReply{Id: l.Handle()})
		},
	}
	server := serve(t, mount(serverOf(p), limitOptions(l.ServerReceive, l.ServerSend, l.Gzip)...))
	return clientOf(http2(t), server.URL, append(limitOptions(l.ClientReceive, l.ClientSend, l.Gzip), protocol...), with...)
}

func TestSizeLimits(t *testing.T) {
	t.Parallel()
	for protocol, opts := range protocols {
		for mode, with := range map[rpctest.Mode][]connect.ClientInterceptor{
			rpctest.Plain:     nil,
			rpctest.RandomKey: {idemconnect.NewClient(idemconnect.ClientConfig{})},
			rpctest.Unkeyed:   {idemconnect.NewClient(idemconnect.ClientConfig{Methods: map[string]idemrpc.Mode{"/": idemrpc.Pass}})},
		} {
			for _, streams := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/stream=%t", protocol, mode, streams), func(t *testing.T) {
					rpctest.SizeLimits(t, rpctest.Limited{HidesSender: mode == rpctest.Plain, Start: func(t *testing.T, l rpctest.Limits) func(context.Context) error {
						t.Helper()
						client := limitedClient(t, l, opts, with...)
						return func(ctx context.Context) error {
							if !streams {
								_, err := client.Charge(ctx, order(l.Request, 1))
								return err
							}
							stream, err := client.ChargeAll(idemconnect.WithKey(ctx, "k"), &paymentspb.ChargeAllRequest{Charges: []*paymentspb.ChargeRequest{order(l.Request, 1)}})
							if err != nil {
								return err
							}
							_, err = stream.Receive()
							return errors.Join(err, stream.Close())
						}
					}})
				})
			}
		}
	}
}

func TestLargeAnswerOverWebSocket(t *testing.T) {
	t.Parallel()
	server := serve(t, mount(serverOf(new(payments)), connecthttp.WithWebSocket()))
	client := clientOf(server.Client(), server.URL, []connecthttp.Option{connecthttp.WithWebSocket(), connecthttp.WithReadMaxBytes(1 << 10)})
	stream, err := client.ChargeEach(t.Context())
	require.NoError(t, err)
	defer func() { _ = stream.Close() }()
	require.NoError(t, stream.Send(order(strings.Repeat("x", 16<<10), 1)))
	_, err = stream.Receive()
	require.Equal(t, connect.CodeResourceExhausted, connect.CodeOf(err), "%v", err)
	require.Equal(t, idem.OutcomeUnknown, idem.Classify(err), "%v", err)
}

func TestHandlerWhoseClientGotALargeAnswerIsInterrupted(t *testing.T) {
	t.Parallel()
	downstream := limitedClient(t, rpctest.Limits{ClientReceive: 100, Handle: func() string { return strings.Repeat("x", 200) }}, nil)
	_, large := downstream.Charge(t.Context(), order("17", 1))
	for name, tt := range map[string]struct {
		err  error
		want string
	}{
		"as it is":    {large, "interrupted"},
		"as a cause":  {connect.NewError(connect.CodeOf(large), "no receipt").WithCause(large), "interrupted"},
		"as a text":   {connect.NewError(connect.CodeOf(large), large.Error()), "interrupted"},
		"with a mark": {idem.Retryable(large), "released"},
		"a quota":     {connect.NewError(connect.CodeResourceExhausted, "quota").WithCause(io.ErrUnexpectedEOF), "released"},
	} {
		ctx, info := keyed(t, "k")
		_, err := guarded(t, failing(tt.err), idemconnect.Config{}).Charge(ctx, order("17", 1))
		require.Error(t, err, name)
		require.Equal(t, tt.want, keyStatus(info), name)
	}
}

func TestGuardedStreamReportsItsSendLimit(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	s := protect(t, idemconnect.Config{Methods: map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeAllProcedure: idemrpc.Require}})
	client := clientOf(http2(t), serve(t, mount(serverOf(p, s), limitOptions(0, 1<<10, false)...)).URL, nil)
	for range 2 {
		ctx, _ := keyed(t, "k")
		got := chargeAll(ctx, t, client, order("1", 1), order(strings.Repeat("x", 2<<10), 1))
		require.Equal(t, []string{"charge of 1"}, got.ids)
		require.Equal(t, connect.CodeResourceExhausted, connect.CodeOf(got.err), "%v", got.err)
	}
	require.EqualValues(t, 1, p.runs.Load())
}
