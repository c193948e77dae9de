package faults

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/idembolt/idem"
)

// overGRPC describes how a function treats the errors of gRPC.
type overGRPC struct {
	plain bool // it returns them without a mark
}

func (o overGRPC) start(t *testing.T, s *site) func() outcome {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if err := stream.RecvMsg(new(emptypb.Empty)); err != nil {
			return err
		}
		s.charges.Add(1)
		return stream.SendMsg(new(emptypb.Empty))
	}))
	listener := newPort(t).listen(t)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(serving.Wait)
	t.Cleanup(server.Stop)
	s.relayTo(listener.Addr())

	return guarded(t, s, func(ctx context.Context) error {
		conn, err := grpc.NewClient("passthrough:///"+s.front.address,
			grpc.WithDisableRetry(),
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) { return s.dial(ctx, "tcp", address) }))
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		charge := func() error { return conn.Invoke(ctx, "/shop.Payments/Charge", new(emptypb.Empty), new(emptypb.Empty)) }
		if o.plain {
			return charge()
		}
		if err := connectGRPC(ctx, conn); err != nil {
			return idem.Retryable(err)
		}
		return idem.Unknown(charge())
	})
}

func connectGRPC(ctx context.Context, conn *grpc.ClientConn) error {
	for ctx.Err() == nil {
		state := conn.GetState()
		switch state {
		case connectivity.Ready:
			return nil
		case connectivity.TransientFailure:
			return errors.New("the server is unreachable")
		case connectivity.Idle:
			conn.Connect()
		}
		conn.WaitForStateChange(ctx, state)
	}
	return ctx.Err()
}
