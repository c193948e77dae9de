package idemgrpc_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

// chargeEach answers with a message for each order, and fails where it has no cents.
func chargeEach(r *paymentspb.ChargeAllRequest, stream grpc.ServerStreamingServer[paymentspb.ChargeReply]) error {
	if err := stream.SetHeader(metadata.Pairs("region", "eu")); err != nil {
		return err
	}
	stream.SetTrailer(metadata.Pairs("cost", fmt.Sprint(len(r.GetCharges()))))
	for _, charge := range r.GetCharges() {
		if charge.GetCents() == 0 {
			return status.Errorf(codes.FailedPrecondition, "nothing to charge for %s", charge.GetOrder())
		}
		if err := stream.Send(&paymentspb.ChargeReply{Id: "charge of " + charge.GetOrder()}); err != nil {
			return err
		}
	}
	return nil
}

type streamed struct {
	ids             []string
	header, trailer metadata.MD
	err             error
}

func chargeAll(ctx context.Context, t testing.TB, client paymentspb.PaymentsClient, orders ...*paymentspb.ChargeRequest) (got streamed) {
	t.Helper()
	stream, err := client.ChargeAll(ctx, &paymentspb.ChargeAllRequest{Charges: orders})
	require.NoError(t, err)
	for {
		reply, err := stream.Recv()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				got.err = err
			}
			got.header, err = stream.Header()
			require.NoError(t, err)
			got.trailer = stream.Trailer()
			return got
		}
		got.ids = append(got.ids, reply.GetId())
	}
}

func TestStreamsAreLeftAloneOrRefused(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{Methods: map[string]idemrpc.Mode{"/": idemrpc.Require}})
	for range 2 {
		require.Equal(t, []string{"charge of 1"}, chargeAll(t.Context(), t, client, order("1", 1)).ids)
	}
	require.EqualValues(t, 2, p.runs.Load())
	got := chargeAll(keyed(t, "k"), t, client, order("1", 1))
	requireReason(t, got.err, codes.Unimplemented, idemrpc.ReasonStream)
	require.EqualValues(t, 2, p.runs.Load())
}

func TestStreamIsGuardedByItsFirstMessage(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{
		Methods:      map[string]idemrpc.Mode{paymentspb.Payments_ChargeAll_FullMethodName: idemrpc.Require},
		StoreHeaders: []string{"region", "cost"},
	})
	requireReason(t, chargeAll(t.Context(), t, client, order("1", 1)).err, codes.InvalidArgument, idemrpc.ReasonKeyMissing)
	tests := []struct {
		name   string
		orders []*paymentspb.ChargeRequest
		want   []string
		code   codes.Code
	}{
		{"some", []*paymentspb.ChargeRequest{order("1", 1), order("2", 1)}, []string{"charge of 1", "charge of 2"}, codes.OK},
		{"none", nil, nil, codes.OK},
		{"failing at the start", []*paymentspb.ChargeRequest{order("1", 0)}, nil, codes.FailedPrecondition},
		{"failing later", []*paymentspb.ChargeRequest{order("1", 1), order("2", 0)}, []string{"charge of 1"}, codes.FailedPrecondition},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			before := p.runs.Load()
			var first streamed
			for i, said := range []string{"executed", "replayed", "replayed"} {
				got := chargeAll(keyed(t, tt.name), t, client, tt.orders...)
				require.Equal(t, tt.want, got.ids)
				require.Equal(t, tt.code, status.Code(got.err))
				require.Equal(t, []string{"eu"}, metadata.Join(got.header, got.trailer)["region"])
				require.Equal(t, []string{fmt.Sprint(len(tt.orders))}, got.trailer["cost"])
				if got.err != nil {
					require.Equal(t, []string{said}, got.trailer["idempotency-status"])
				} else {
					require.Equal(t, []string{said}, metadata.Join(got.header, got.trailer)["idempotency-status"])
				}
				if i == 0 {
					first = got
				}
				require.Equal(t, status.Convert(first.err).Proto().String(), status.Convert(got.err).Proto().String())
			}
			require.Equal(t, before+1, p.runs.Load())
		})
	}
	info := requireReason(t, chargeAll(keyed(t, "some"), t, client, order("1", 2)).err, codes.InvalidArgument, idemrpc.ReasonMismatch)
	require.Equal(t, "charges", info.GetMetadata()["differs"])
}

// TestStreamOfRequests: the messages after the first one reach the handler as they come, and are not compared.
func TestStreamOfRequests(t *testing.T) {
	t.Parallel()
	p := new(payments)
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{Methods: map[string]idemrpc.Mode{paymentspb.Payments_ChargeEach_FullMethodName: idemrpc.Require}})
	stream, err := client.ChargeEach(keyed(t, "k"))
	require.NoError(t, err)
	for _, id := range []string{"1", "2", "3"} {
		require.NoError(t, stream.Send(order(id, 1)))
		reply, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, "charge of "+id, reply.GetId())
	}
	require.NoError(t, stream.Send(order("4", 0)))
	_, failed := stream.Recv()
	require.Equal(t, codes.FailedPrecondition, status.Code(failed))

	stream, err = client.ChargeEach(keyed(t, "k"))
	require.NoError(t, err)
	require.NoError(t, stream.Send(order("1", 1)))
	for _, id := range []string{"1", "2", "3"} {
		reply, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, "charge of "+id, reply.GetId())
	}
	_, err = stream.Recv()
	require.Equal(t, failed.Error(), err.Error())

	stream, err = client.ChargeEach(keyed(t, "k"))
	require.NoError(t, err)
	require.NoError(t, stream.Send(order("2", 1)))
	_, err = stream.Recv()
	requireReason(t, err, codes.InvalidArgument, idemrpc.ReasonMismatch)
	require.EqualValues(t, 1, p.runs.Load())
}

func TestStreamTooLargeToKeep(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{
		Methods:  map[string]idemrpc.Mode{paymentspb.Payments_ChargeAll_FullMethodName: idemrpc.Allow},
		MaxReply: 20,
	})
	orders := []*paymentspb.ChargeRequest{order("1", 1), order("2", 1)}
	require.Len(t, chargeAll(keyed(t, "k"), t, client, orders...).ids, 2)
	got := chargeAll(keyed(t, "k"), t, client, orders...)
	require.Empty(t, got.ids)
	requireReason(t, got.err, codes.AlreadyExists, idemrpc.ReasonNotKept)
	require.Len(t, chargeAll(t.Context(), t, client, orders...).ids, 2, "without a key it is allowed to run again")
	require.EqualValues(t, 2, p.runs.Load())
}

// TestUnknownMethods: a server that forwards whatever is asked for must not remember the names that clients make up.
func TestUnknownMethods(t *testing.T) {
	t.Parallel()
	guard := boltGuard(t)
	s := protect(t, guard, idemgrpc.Config{Methods: map[string]idemrpc.Mode{"/": idemrpc.Require}})
	forward := func(_ any, stream grpc.ServerStream) error { return status.Error(codes.Unimplemented, "nobody has it") }
	conn := dial(t, start(t, new(payments), grpc.StreamInterceptor(s.Stream), grpc.UnknownServiceHandler(forward)))
	before := guard.Counters()
	for i := range 1000 {
		method := fmt.Sprintf("/made.up%d/M\xff%d", i, i)
		require.Equal(t, codes.Unimplemented, status.Code(conn.Invoke(t.Context(), method, order("1", 1), new(paymentspb.ChargeReply))))
		err := conn.Invoke(keyed(t, fmt.Sprint(i)), method, order("1", 1), new(paymentspb.ChargeReply))
		requireReason(t, err, codes.Unimplemented, idemrpc.ReasonStream)
	}
	require.Equal(t, before, guard.Counters())
}
