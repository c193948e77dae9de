// Command example charges an order over Connect. The first reply is lost on its way; the retry gets it, and nobody is
// charged twice.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"sync/atomic"

	"connectrpc.com/connect"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

type payments struct {
	paymentspbconnect.UnimplementedPaymentsHandler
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
	protect, err := idemconnect.NewServer(guard, idemconnect.Config{Scope: scope})
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle(paymentspbconnect.NewPaymentsHandler(payments{}, connect.WithInterceptors(loseFirstReply(), protect)))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	defer server.Shutdown(context.Background())

	retry := idemconnect.NewClient(idemconnect.ClientConfig{}) // one key per call, the same on every try
	client := paymentspbconnect.NewPaymentsClient(http.DefaultClient, "http://"+listener.Addr().String(), connect.WithInterceptors(retry))
	ctx, call := connect.NewClientContext(context.Background())
	call.RequestHeader().Set("Authorization", "Bearer ann-token")
	reply, err := client.Charge(ctx, &paymentspb.ChargeRequest{Order: "order-17", Cents: 1999})
	fmt.Println("client:", reply.GetId(), reply.GetCents(), err)
}

// loseFirstReply stands for a connection that breaks when the work is done.
func loseFirstReply() connect.UnaryInterceptorFunc {
	var calls atomic.Int32
	return func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
			reply, err := next(ctx, r)
			if calls.Add(1) == 1 {
				return nil, connect.NewError(connect.CodeUnavailable, errors.New("connection lost"))
			}
			return reply, err
		}
	}
}
