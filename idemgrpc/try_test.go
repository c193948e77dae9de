package idemgrpc_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/rpctest"
)

func clientFor(t *testing.T, s rpctest.Setup, opts ...grpc.DialOption) func(context.Context) error {
	t.Helper()
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		answer := s.Handle(ctx)
		st := status.New(codes.Code(answer.Code), "no")
		if answer.RetryInfo {
			var err error
			st, err = st.WithDetails(new(errdetails.RetryInfo))
			assert.NoError(t, err)
		}
		return nil, st.Err()
	}}
	config := idemgrpc.ClientConfig{Tries: 2}
	if s.Mode == rpctest.Unkeyed {
		config.Methods = map[string]idemrpc.Mode{paymentspb.Payments_Charge_FullMethodName: idemrpc.Pass}
	}
	if s.Mode != rpctest.Plain {
		opts = append(opts, grpc.WithChainUnaryInterceptor(idemgrpc.NewClient(config).Unary))
	}
	client := paymentspb.NewPaymentsClient(dial(t, start(t, p), append(opts, grpc.WithContextDialer(s.Dial))...))
	return func(ctx context.Context) error {
		if s.Mode == rpctest.GivenKey {
			ctx = idemgrpc.WithKey(ctx, "k")
		}
		_, err := client.Charge(ctx, order("17", 1))
		return err
	}
}

func TestClientErrors(t *testing.T) {
	t.Parallel()
	rpctest.ClientErrors(t, rpctest.Adapter{HidesDial: true, Start: func(t *testing.T, s rpctest.Setup) func(context.Context) error {
		t.Helper()
		return clientFor(t, s)
	}})
}

func TestAnothersRetryDoesNotHideAnOpenedStream(t *testing.T) {
	t.Parallel()
	for name, retries := range map[string]grpc.DialOption{
		"a service config": grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 2,
			"initialBackoff": "0.01s", "maxBackoff": "0.01s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`),
		"an earlier interceptor": grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				_ = invoke(ctx, method, request, reply, conn, opts...)
				return invoke(ctx, method, request, reply, conn, opts...)
			}),
	} {
		t.Run(name, func(t *testing.T) {
			var dialed atomic.Bool
			conns := make(chan net.Conn, 1)
			call := clientFor(t, rpctest.Setup{
				Mode: rpctest.RandomKey,
				Handle: func(context.Context) rpctest.Answer {
					_ = (<-conns).Close()
					return rpctest.Answer{Code: uint32(codes.Aborted)}
				},
				Dial: func(ctx context.Context, address string) (net.Conn, error) {
					if dialed.Swap(true) {
						return nil, errors.New("refused")
					}
					conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
					conns <- conn
					return conn, err
				},
			}, retries)
			err := call(t.Context())
			require.ErrorContains(t, err, "refused")
			require.Equal(t, idem.OutcomeUnknown, idem.Classify(err))
		})
	}
}

func TestStreamThatWasNotOpenedSentNothing(t *testing.T) {
	t.Parallel()
	conn := dial(t, start(t, new(payments)), grpc.WithStreamInterceptor(idemgrpc.NewClient(idemgrpc.ClientConfig{}).Stream),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return nil, errors.New("refused") }))
	_, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true}, "/shop.Payments/Watch")
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.NotContains(t, status.Convert(err).Message(), "rpc error")
	require.Equal(t, idem.OutcomeNothing, idem.Classify(err))
}
