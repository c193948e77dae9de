package idemgrpc_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/rpctest"
)

// limitedCall returns a call of a server that answers any method with one message.
func limitedCall(t *testing.T, l rpctest.Limits, streams, header bool, opts ...grpc.DialOption) func(context.Context) error {
	t.Helper()
	server := grpc.NewServer(grpc.MaxRecvMsgSize(l.ServerReceive), grpc.MaxSendMsgSize(l.ServerSend),
		grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			if err := stream.RecvMsg(new(paymentspb.ChargeRequest)); err != nil {
				return err
			}
			if header { // the status then comes with an empty trailer
				_ = stream.SetHeader(metadata.Pairs("region", "eu"))
			}
			return stream.SendMsg(&paymentspb.ChargeReply{Id: l.Handle()})
		}))
	conn := dial(t, serve(t, server), opts...)
	call := []grpc.CallOption{grpc.MaxCallRecvMsgSize(l.ClientReceive), grpc.MaxCallSendMsgSize(l.ClientSend)}
	if l.Gzip {
		call = append(call, grpc.UseCompressor(gzip.Name))
	}
	return func(ctx context.Context) error {
		const method = "/shop.Renderer/Render"
		if !streams {
			return conn.Invoke(ctx, method, order(l.Request, 1), new(paymentspb.ChargeReply), call...)
		}
		stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method, call...)
		require.NoError(t, err)
		_ = stream.SendMsg(order(l.Request, 1)) // RecvMsg has its error too
		return stream.RecvMsg(new(paymentspb.ChargeReply))
	}
}

func TestSizeLimits(t *testing.T) {
	t.Parallel()
	intercept := func(c idemgrpc.ClientConfig) []grpc.DialOption {
		client := idemgrpc.NewClient(c)
		return []grpc.DialOption{grpc.WithUnaryInterceptor(client.Unary), grpc.WithStreamInterceptor(client.Stream)}
	}
	for mode, opts := range map[rpctest.Mode][]grpc.DialOption{
		rpctest.Plain:     nil,
		rpctest.RandomKey: intercept(idemgrpc.ClientConfig{}),
		rpctest.Unkeyed:   intercept(idemgrpc.ClientConfig{Methods: map[string]idemrpc.Mode{"/": idemrpc.Pass}}),
	} {
		for _, kind := range []string{"unary", "unary with a header", "stream"} {
			t.Run(string(mode)+"/"+kind, func(t *testing.T) {
				rpctest.SizeLimits(t, rpctest.Limited{HidesSender: mode == rpctest.Plain, Start: func(t *testing.T, l rpctest.Limits) func(context.Context) error {
					t.Helper()
					return limitedCall(t, l, kind == "stream", kind == "unary with a header", opts...)
				}})
			})
		}
	}
}

func TestHandlerWhoseClientGotALargeAnswerIsInterrupted(t *testing.T) {
	t.Parallel()
	beyond := func(lower func(*rpctest.Limits)) error {
		text := strings.Repeat("x", 200)
		l := rpctest.Limits{ClientReceive: 999, ClientSend: 999, ServerReceive: 999, ServerSend: 999, Request: text, Handle: func() string { return text }}
		lower(&l)
		return limitedCall(t, l, false, false, grpc.WithUnaryInterceptor(idemgrpc.NewClient(idemgrpc.ClientConfig{}).Unary))(t.Context())
	}
	large := beyond(func(l *rpctest.Limits) { l.ClientReceive = 100 })
	for name, tt := range map[string]struct {
		err  error
		want string
	}{
		"as it is":                {large, "interrupted"},
		"wrapped":                 {fmt.Errorf("render: %w", large), "interrupted"},
		"as a text":               {status.Errorf(status.Code(large), "render: %v", large), "interrupted"},
		"the server's send limit": {beyond(func(l *rpctest.Limits) { l.ServerSend = 100 }), "interrupted"},
		"the client's send limit": {beyond(func(l *rpctest.Limits) { l.ClientSend = 100 }), "released"},
		"with a mark":             {idem.Retryable(large), "released"},
		"a quota":                 {status.Error(codes.ResourceExhausted, "quota"), "released"},
	} {
		p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) { return nil, tt.err }}
		var trailer metadata.MD
		_, err := guarded(t, p, boltGuard(t), idemgrpc.Config{}).Charge(keyed(t, "k"), order("17", 1), grpc.Trailer(&trailer))
		require.Equal(t, codes.ResourceExhausted, status.Code(err), name)
		require.Equal(t, []string{tt.want}, trailer.Get("idempotency-status"), name)
	}
}
