package idemconnect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"connectrpc.com/connect/v2"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

// chargeEach answers with a message for each order, and fails where it has no cents.
func chargeEach(ctx context.Context, r *paymentspb.ChargeAllRequest, stream paymentspbconnect.PaymentsChargeAllServerStream) error {
	info, _ := connect.CallInfoForServerContext(ctx)
	info.ResponseHeader().Set("Region", "eu")
	info.ResponseTrailer().Set("Cost", fmt.Sprint(len(r.GetCharges())))
	for _, charge := range r.GetCharges() {
		if charge.GetCents() == 0 {
			return connect.Errorf(connect.CodeFailedPrecondition, "nothing to charge for %s", charge.GetOrder())
		}
		if err := stream.Send(&paymentspb.ChargeReply{Id: "charge of " + charge.GetOrder()}); err != nil {
			return err
		}
	}
	return nil
}

type streamed struct {
	ids []string
	err error
}

func chargeAll(ctx context.Context, t testing.TB, client paymentspbconnect.PaymentsClient, orders ...*paymentspb.ChargeRequest) (got streamed) {
	t.Helper()
	stream, err := client.ChargeAll(ctx, &paymentspb.ChargeAllRequest{Charges: orders})
	require.NoError(t, err)
	defer func() { require.NoError(t, stream.Close()) }()
	for {
		reply, err := stream.Receive()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				got.err = err
			}
			return got
		}
		got.ids = append(got.ids, reply.GetId())
	}
}

func TestStreams(t *testing.T) {
	t.Parallel()
	for name, opts := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &payments{chargeAll: chargeEach}
			client := guarded(t, p, idemconnect.Config{
				Methods:      map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeAllProcedure: idemrpc.Require},
				StoreHeaders: []string{"region", "cost"},
			}, opts...)
			requireReason(t, chargeAll(t.Context(), t, client, order("1", 1)).err, connect.CodeInvalidArgument, idemrpc.ReasonKeyMissing)
			for i, tt := range []struct {
				orders []*paymentspb.ChargeRequest
				ids    []string
				code   connect.Code // 0 for none
			}{
				{[]*paymentspb.ChargeRequest{order("1", 1), order("2", 1)}, []string{"charge of 1", "charge of 2"}, 0},
				{nil, nil, 0},
				{[]*paymentspb.ChargeRequest{order("1", 0)}, nil, connect.CodeFailedPrecondition},
				{[]*paymentspb.ChargeRequest{order("1", 1), order("2", 0)}, []string{"charge of 1"}, connect.CodeFailedPrecondition},
			} {
				for _, want := range []string{"executed", "replayed", "replayed"} {
					ctx, info := keyed(t, fmt.Sprint(i))
					got := chargeAll(ctx, t, client, tt.orders...)
					require.Equal(t, tt.ids, got.ids)
					require.Equal(t, want, keyStatus(info))
					if tt.code != 0 {
						require.Equal(t, tt.code, connect.CodeOf(got.err))
						require.Contains(t, got.err.Error(), "nothing to charge")
						continue
					}
					require.NoError(t, got.err)
					require.Equal(t, []string{"eu"}, info.ResponseHeader().Values("Region"))
					require.Equal(t, []string{fmt.Sprint(len(tt.orders))}, info.ResponseTrailer().Values("Cost"))
				}
				require.EqualValues(t, i+1, p.runs.Load())
			}
			ctx, _ := keyed(t, "0")
			requireReason(t, chargeAll(ctx, t, client, order("1", 2)).err, connect.CodeInvalidArgument, idemrpc.ReasonMismatch)
		})
	}
}

// TestStreamOfRequests: the messages after the first one reach the handler as they come.
func TestStreamOfRequests(t *testing.T) {
	t.Parallel()
	for name, opts := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := new(payments)
			client := guarded(t, p, idemconnect.Config{Methods: map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeEachProcedure: idemrpc.Require}}, opts...)
			receive := func(stream paymentspbconnect.PaymentsChargeEachClientStream, id string) {
				reply, err := stream.Receive()
				require.NoError(t, err)
				require.Equal(t, "charge of "+id, reply.GetId())
			}
			ctx, _ := keyed(t, "k")
			stream, err := client.ChargeEach(ctx)
			require.NoError(t, err)
			for _, id := range []string{"1", "2", "3"} {
				require.NoError(t, stream.Send(order(id, 1)))
				receive(stream, id)
			}
			require.NoError(t, stream.CloseSend())
			_, err = stream.Receive()
			require.ErrorIs(t, err, io.EOF)
			require.NoError(t, stream.Close())

			ctx, _ = keyed(t, "k")
			stream, err = client.ChargeEach(ctx)
			require.NoError(t, err)
			require.NoError(t, stream.Send(order("1", 1)))
			for _, id := range []string{"1", "2", "3"} {
				receive(stream, id)
			}
			_, err = stream.Receive()
			require.ErrorIs(t, err, io.EOF)
			require.NoError(t, stream.Close())
			require.EqualValues(t, 1, p.runs.Load())
		})
	}
}

func TestStreamsAreLeftAloneOrRefused(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	client := guarded(t, p, idemconnect.Config{})
	for range 2 {
		require.Equal(t, []string{"charge of 1"}, chargeAll(t.Context(), t, client, order("1", 1)).ids)
	}
	ctx, _ := keyed(t, "k")
	requireReason(t, chargeAll(ctx, t, client, order("1", 1)).err, connect.CodeUnimplemented, idemrpc.ReasonStream)
	require.EqualValues(t, 2, p.runs.Load())
}
