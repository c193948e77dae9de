package idemgrpc_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

// sentKey calls method through client, lets the call end with result, and returns its key.
func sentKey(ctx context.Context, t *testing.T, client *idemgrpc.Client, method string, reply *paymentspb.ChargeReply, result error, opts ...grpc.CallOption) (key string) {
	t.Helper()
	err := client.Unary(ctx, method, order("17", 1), reply, nil, func(ctx context.Context, _ string, _, _ any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
		md, _ := metadata.FromOutgoingContext(ctx)
		key = strings.Join(md["idempotency-key"], " ")
		return result
	}, opts...)
	require.ErrorIs(t, err, result)
	return key
}

func TestKeyOfAnEqualCallWithTheSameReply(t *testing.T) {
	t.Parallel()
	const charge = paymentspb.Payments_Charge_FullMethodName
	interrupted, err := status.New(codes.FailedPrecondition, "interrupted").WithDetails(&errdetails.ErrorInfo{Domain: idemrpc.Domain})
	require.NoError(t, err)
	for name, tt := range map[string]struct {
		result        error
		static, other bool // whether the key is kept with and without grpc.StaticMethod
	}{
		"success":     {nil, false, false},
		"unavailable": {status.Error(codes.Unavailable, "lost"), true, true},
		"deadline":    {status.Error(codes.DeadlineExceeded, "late"), true, true},
		"internal":    {status.Error(codes.Internal, "half done"), true, true},
		"interrupted": {interrupted.Err(), true, true},
		"declined":    {status.Error(codes.FailedPrecondition, "declined"), true, false},
		"not found":   {status.Error(codes.NotFound, "no order"), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := idemgrpc.NewClient(idemgrpc.ClientConfig{Tries: 1})
			kept := func(opts ...grpc.CallOption) bool {
				reply := new(paymentspb.ChargeReply)
				first := sentKey(t.Context(), t, client, charge, reply, tt.result, opts...)
				require.NotEqual(t, first, sentKey(t.Context(), t, client, charge, new(paymentspb.ChargeReply), tt.result, opts...))
				return first == sentKey(t.Context(), t, client, charge, reply, tt.result, opts...)
			}
			require.Equal(t, tt.static, kept(grpc.OnFinish(func(error) {}), grpc.StaticMethod()))
			require.Equal(t, tt.other, kept())
		})
	}
}

func TestAnotherUseOfTheReplyEndsTheFailedCall(t *testing.T) {
	t.Parallel()
	const charge = paymentspb.Payments_Charge_FullMethodName
	lost := status.Error(codes.Unavailable, "lost")
	for method, ctx := range map[string]context.Context{
		charge:                                  idemgrpc.WithKey(t.Context(), "own"),
		paymentspb.Payments_Find_FullMethodName: t.Context(),
		"/other.Service/Charge":                 t.Context(),
	} {
		client, reply := idemgrpc.NewClient(idemgrpc.ClientConfig{Tries: 1}), new(paymentspb.ChargeReply)
		first := sentKey(t.Context(), t, client, charge, reply, lost)
		require.NotEqual(t, first, sentKey(ctx, t, client, method, reply, nil), method)
		require.NotEqual(t, first, sentKey(t.Context(), t, client, charge, reply, lost), method)
	}
}

func TestRetriesOnOtherGoroutinesKeepTheKey(t *testing.T) {
	t.Parallel()
	p := failing(status.Error(codes.Internal, "half done"))
	twice := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) (err error) {
		for range 2 {
			done := make(chan error)
			go func() { done <- next(ctx, method, in, out, conn, opts...) }()
			err = <-done
		}
		return err
	}
	address := start(t, p, grpc.UnaryInterceptor(protect(t, boltGuard(t), idemgrpc.Config{}).Unary))
	conn := dial(t, address, grpc.WithChainUnaryInterceptor(twice, idemgrpc.NewClient(idemgrpc.ClientConfig{Tries: 1}).Unary))
	_, err := paymentspb.NewPaymentsClient(conn).Charge(t.Context(), order("17", 1))
	require.Equal(t, codes.Internal, status.Code(err))
	require.EqualValues(t, 1, p.runs.Load())
}
