// Command example charges an order over gRPC. The first reply is lost on its way; the retry gets it, and nobody is charged
// twice.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

type payments struct {
	paymentspb.UnimplementedPaymentsServer
}

func (payments) Charge(_ context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
	fmt.Println("server: charging", r.GetOrder())
	return &paymentspb.ChargeReply{Id: "charge-1", Cents: r.GetCents()}, nil
}

// scope keeps the keys of each account apart. A real service takes the account from its authentication.
func scope(_ context.Context, call *idemrpc.Call) (string, error) {
	account, known := map[string]string{"Bearer ann-token": "ann"}[call.Header.Get("Authorization")]
	if !known {
		return "", errors.New("unknown caller")
	}
	return "charges:" + account, nil
}

func main() {
	guard, err := idem.Open("payments.db", idem.WithPolicy(idem.Payments))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close()
	protect, err := idemgrpc.NewServer(guard, idemgrpc.Config{Scope: scope})
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(loseFirstReply(), protect.Unary), grpc.ChainStreamInterceptor(protect.Stream))
	paymentspb.RegisterPaymentsServer(server, payments{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	defer server.GracefulStop()

	retry := idemgrpc.NewClient(idemgrpc.ClientConfig{}) // one key per call, the same on every try
	conn, err := grpc.NewClient(listener.Addr().String(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithChainUnaryInterceptor(retry.Unary))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(context.Background(), "authorization", "Bearer ann-token")
	reply, err := paymentspb.NewPaymentsClient(conn).Charge(ctx, &paymentspb.ChargeRequest{Order: "order-17", Cents: 1999})
	fmt.Println("client:", reply.GetId(), reply.GetCents(), err)
}

// loseFirstReply stands for a connection that breaks when the work is done.
func loseFirstReply() grpc.UnaryServerInterceptor {
	var calls atomic.Int32
	return func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		reply, err := next(ctx, r)
		if calls.Add(1) == 1 {
			return nil, status.Error(codes.Unavailable, "connection lost")
		}
		return reply, err
	}
}
