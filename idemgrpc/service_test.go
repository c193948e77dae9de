package idemgrpc_test

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
)

// payments is the service of the tests: each has the methods that it needs.
type payments struct {
	paymentspb.UnimplementedPaymentsServer

	runs      atomic.Int64
	charge    func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error)
	chargeAll func(*paymentspb.ChargeAllRequest, grpc.ServerStreamingServer[paymentspb.ChargeReply]) error
}

func (p *payments) Charge(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
	p.runs.Add(1)
	if p.charge == nil {
		return &paymentspb.ChargeReply{Id: "charge of " + r.GetOrder(), Cents: r.GetCents()}, nil
	}
	return p.charge(ctx, r)
}

func (p *payments) ChargeAll(r *paymentspb.ChargeAllRequest, stream grpc.ServerStreamingServer[paymentspb.ChargeReply]) error {
	p.runs.Add(1)
	return p.chargeAll(r, stream)
}

// ChargeEach fails at an order without cents.
func (p *payments) ChargeEach(stream grpc.BidiStreamingServer[paymentspb.ChargeRequest, paymentspb.ChargeReply]) error {
	p.runs.Add(1)
	for {
		r, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case r.GetCents() == 0:
			return status.Error(codes.FailedPrecondition, "nothing to charge")
		}
		if err := stream.Send(&paymentspb.ChargeReply{Id: "charge of " + r.GetOrder()}); err != nil {
			return err
		}
	}
}

func (p *payments) Find(context.Context, *paymentspb.FindRequest) (*paymentspb.ChargeReply, error) {
	p.runs.Add(1)
	return &paymentspb.ChargeReply{}, nil
}

func boltGuard(t testing.TB, opts ...idem.Option) *idem.Guard {
	t.Helper()
	guard, err := idem.Open(filepath.Join(t.TempDir(), "grpc.db"), opts...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	return guard
}

func protect(t testing.TB, guard *idem.Guard, c idemgrpc.Config) *idemgrpc.Server {
	t.Helper()
	if c.Scope == nil && c.Credentials == nil {
		c.Credentials = []string{"Authorization", "Cookie", "none"}
	}
	s, err := idemgrpc.NewServer(guard, c)
	require.NoError(t, err)
	return s
}

// start serves p on a socket of its own and returns its address.
func start(t testing.TB, p *payments, opts ...grpc.ServerOption) string {
	t.Helper()
	server := grpc.NewServer(opts...)
	paymentspb.RegisterPaymentsServer(server, p)
	return serve(t, server)
}

func serve(t testing.TB, server *grpc.Server) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	t.Cleanup(func() {
		server.GracefulStop()
		require.NoError(t, <-served)
	})
	return listener.Addr().String()
}

func dial(t testing.TB, address string, opts ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(address, append([]grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })
	return conn
}

// guarded serves p behind the interceptors and returns a client without any.
func guarded(t testing.TB, p *payments, guard *idem.Guard, c idemgrpc.Config) paymentspb.PaymentsClient {
	t.Helper()
	s := protect(t, guard, c)
	return paymentspb.NewPaymentsClient(dial(t, start(t, p, grpc.ChainUnaryInterceptor(s.Unary), grpc.ChainStreamInterceptor(s.Stream))))
}

func keyed(t testing.TB, key string, more ...string) context.Context {
	t.Helper()
	return metadata.AppendToOutgoingContext(t.Context(), append([]string{"idempotency-key", key}, more...)...)
}

// requireReason returns the details of an error that says this.
func requireReason(t testing.TB, err error, code codes.Code, reason string) *errdetails.ErrorInfo {
	t.Helper()
	info := detail[*errdetails.ErrorInfo](err)
	require.Equal(t, code, status.Code(err), "%v", err)
	require.Equal(t, reason, info.GetReason(), "%v", err)
	require.Equal(t, "idem", info.GetDomain())
	return info
}

// detail returns the first detail of a type, or nil.
func detail[T any](err error) (found T) {
	for _, d := range status.Convert(err).Details() {
		if is, ok := d.(T); ok {
			return is
		}
	}
	return found
}

func order(id string, cents int64) *paymentspb.ChargeRequest {
	return &paymentspb.ChargeRequest{Order: id, Cents: cents}
}
