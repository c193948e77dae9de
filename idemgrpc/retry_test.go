package idemgrpc_test

import (
	"context"
	"errors"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

func failing(err error) *payments {
	return &payments{
		charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) { return nil, err },
		chargeAll: func(*paymentspb.ChargeAllRequest, grpc.ServerStreamingServer[paymentspb.ChargeReply]) error {
			return err
		},
	}
}

func TestRetryInterceptorOutside(t *testing.T) {
	t.Parallel()
	lost := status.Error(codes.Unavailable, "lost")
	for name, tt := range map[string]struct {
		service      *payments
		change, runs int64
	}{
		"retries":            {failing(lost), 0, 1},
		"different messages": {failing(lost), 1, 3},
		"after success":      {new(payments), 0, 3},
	} {
		t.Run(name, func(t *testing.T) {
			request := order("17", 1)
			thrice := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) (err error) {
				for range 3 {
					request.Cents += tt.change
					err = next(ctx, method, in, out, conn, opts...)
					runtime.GC()
				}
				return err
			}
			address := start(t, tt.service, grpc.UnaryInterceptor(protect(t, boltGuard(t), idemgrpc.Config{}).Unary))
			conn := dial(t, address, grpc.WithChainUnaryInterceptor(thrice, idemgrpc.NewClient(idemgrpc.ClientConfig{Tries: 1}).Unary))
			for call := range int64(2) { // the same request again is another call
				_, _ = paymentspb.NewPaymentsClient(conn).Charge(t.Context(), request)
				require.Equal(t, (call+1)*tt.runs, tt.service.runs.Load())
			}
		})
	}
}

func TestServiceConfigRetries(t *testing.T) {
	t.Parallel()
	p, n := failing(status.Error(codes.Aborted, "conflict")), new(network)
	s := protect(t, boltGuard(t), idemgrpc.Config{Methods: map[string]idemrpc.Mode{paymentspb.Payments_ChargeAll_FullMethodName: idemrpc.Require}})
	client := paymentspb.NewPaymentsClient(dial(t, start(t, p, grpc.ChainUnaryInterceptor(n.unary, s.Unary), grpc.StreamInterceptor(s.Stream)),
		grpc.WithDefaultServiceConfig(`{"methodConfig":[{"name":[{}],"retryPolicy":{"maxAttempts":3,"initialBackoff":"0.001s",
			"maxBackoff":"0.001s","backoffMultiplier":1,"retryableStatusCodes":["ABORTED","INVALID_ARGUMENT"]}}]}`)))
	_, err := client.Charge(t.Context(), order("17", 1))
	requireReason(t, err, codes.InvalidArgument, idemrpc.ReasonKeyMissing)
	require.Len(t, n.keys, 1, "a final error is not retried")
	_, err = client.Charge(keyed(t, "k"), order("17", 1))
	require.Equal(t, codes.Aborted, status.Code(err))
	require.EqualValues(t, 3, p.runs.Load())
	require.Error(t, chargeAll(keyed(t, "k"), t, client, order("17", 1)).err)
	require.EqualValues(t, 6, p.runs.Load())
}

func TestOnlyFinalErrorsHaveAHeader(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		err      error
		key      string
		statuses []string
		final    []bool
	}{
		"stored":      {status.Error(codes.FailedPrecondition, "declined"), "k", []string{"executed", "replayed"}, []bool{true, true}},
		"released":    {status.Error(codes.Aborted, "conflict"), "k", []string{"released", "released"}, []bool{false, false}},
		"interrupted": {status.Error(codes.Unavailable, "lost"), "k", []string{"interrupted", "interrupted"}, []bool{false, true}},
		"invalid key": {nil, `"`, []string{"ignored"}, []bool{true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := idemgrpc.Config{Methods: map[string]idemrpc.Mode{paymentspb.Payments_ChargeAll_FullMethodName: idemrpc.Require}}
			unary, stream := guarded(t, failing(tt.err), boltGuard(t), config), guarded(t, failing(tt.err), boltGuard(t), config)
			for i, want := range tt.statuses {
				var one streamed
				_, one.err = unary.Charge(keyed(t, tt.key), order("17", 1), grpc.Header(&one.header), grpc.Trailer(&one.trailer))
				for _, got := range []streamed{one, chargeAll(keyed(t, tt.key), t, stream, order("17", 1))} {
					require.Error(t, got.err)
					require.Equal(t, []string{want}, got.trailer["idempotency-status"])
					if !tt.final[i] {
						require.Empty(t, got.header)
						continue
					}
					for _, name := range []string{"idempotency-status", "idempotency-expires", "idempotent-replayed"} {
						require.Equal(t, got.trailer[name], got.header[name], name)
					}
				}
			}
		})
	}
}

func TestInvalidUTF8ErrorReplays(t *testing.T) {
	t.Parallel()
	client := guarded(t, failing(status.Error(codes.NotFound, "caf\xe9\xff")), boltGuard(t), idemgrpc.Config{})
	for range 2 {
		_, err := client.Charge(keyed(t, "k"), order("17", 1))
		require.ErrorIs(t, err, status.Error(codes.NotFound, "caf\ufffd\ufffd"))
	}
}

func TestCompressedReplyReplays(t *testing.T) {
	t.Parallel()
	compress := func(ctx context.Context) error {
		_, err := grpc.ClientSupportedCompressors(ctx)
		return errors.Join(err, grpc.SetSendCompressor(ctx, gzip.Name), grpc.SetHeader(ctx, metadata.Pairs("region", "eu")))
	}
	client := guarded(t, &payments{
		charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
			return new(paymentspb.ChargeReply), compress(ctx)
		},
		chargeAll: func(_ *paymentspb.ChargeAllRequest, s grpc.ServerStreamingServer[paymentspb.ChargeReply]) error {
			return compress(s.Context())
		},
	}, boltGuard(t), idemgrpc.Config{
		StoreHeaders: []string{"region"}, Methods: map[string]idemrpc.Mode{paymentspb.Payments_ChargeAll_FullMethodName: idemrpc.Require},
	})
	for range 2 {
		var header metadata.MD
		_, err := client.Charge(keyed(t, "k"), order("17", 1), grpc.Header(&header))
		require.NoError(t, err)
		require.Equal(t, []string{"eu"}, header["region"])
		require.NoError(t, chargeAll(keyed(t, "k"), t, client).err)
	}
}
