package idemgrpc_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
)

func TestOnlyRandomKeysMatchContextErrors(t *testing.T) {
	t.Parallel()
	for _, code := range []codes.Code{codes.DeadlineExceeded, codes.Canceled, codes.Internal} {
		for key, ctx := range map[string]context.Context{
			"random": t.Context(), "WithKey": idemgrpc.WithKey(t.Context(), "k"), "metadata": keyed(t, "k"),
		} {
			t.Run(code.String()+"/"+key, func(t *testing.T) {
				sent, err := status.New(code, "too late").WithDetails(&errdetails.ErrorInfo{Reason: "SLOW"})
				require.NoError(t, err)
				n := &network{spoil: func(int, error) error { return sent.Err() }}
				_, err = retrying(t, new(payments), n, idemgrpc.ClientConfig{}).Charge(ctx, order("17", 1))

				require.Equal(t, key == "random" && code == codes.DeadlineExceeded, errors.Is(err, context.DeadlineExceeded))
				require.Equal(t, key == "random" && code == codes.Canceled, errors.Is(err, context.Canceled))
				received, ok := status.FromError(err)
				require.True(t, ok)
				require.True(t, proto.Equal(sent.Proto(), received.Proto()), "received %v", received)
				require.ErrorIs(t, err, sent.Err())
				require.EqualError(t, err, sent.Err().Error())
			})
		}
	}
}

func TestCancelledCallIsNotSentUnderAnotherKey(t *testing.T) {
	t.Parallel()
	first, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	p := new(payments)
	n := &network{spoil: func(try int, _ error) error {
		if try == 1 {
			cancel(idem.Retryable(errors.New("a sibling failed")))
			<-t.Context().Done()
		}
		return nil
	}}
	client, guard := retrying(t, p, n, idemgrpc.ClientConfig{}), boltGuard(t)
	charge := func(ctx context.Context, _ *idem.Attempt) (*paymentspb.ChargeReply, error) {
		return client.Charge(ctx, order("17", 1))
	}
	for _, ctx := range []context.Context{first, t.Context()} {
		_, err := idem.Do(ctx, guard, idem.Key{Scope: "charge", ID: "17"}, nil, charge)
		require.ErrorIs(t, err, idem.ErrInterrupted)
	}
	require.EqualValues(t, 1, p.runs.Load())
}
