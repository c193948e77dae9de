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
	"net/http/httptest"
	"sync/atomic"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"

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
	services := connect.NewServer(protect)
	paymentspbconnect.RegisterPaymentsHandler(services, payments{})
	mux := http.NewServeMux()
	connecthttp.Mount(mux, services)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Handler: loseFirstReply(mux)}
	go func() { _ = server.Serve(listener) }()
	defer server.Shutdown(context.Background())

	retry := idemconnect.NewClient(idemconnect.ClientConfig{}) // one key per call, the same on every try
	transport := connecthttp.NewTransport(http.DefaultClient, "http://"+listener.Addr().String())
	client := paymentspbconnect.NewPaymentsClient(connect.NewClient(transport, retry))
	ctx, call := connect.NewClientContext(context.Background())
	call.RequestHeader().Set("Authorization", "Bearer ann-token")
	reply, err := client.Charge(ctx, &paymentspb.ChargeRequest{Order: "order-17", Cents: 1999})
	fmt.Println("client:", reply.GetId(), reply.GetCents(), err)
}

// loseFirstReply stands for a gateway that fails when the work is done.
func loseFirstReply(next http.Handler) http.Handler {
	var calls atomic.Int32
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			next.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		next.ServeHTTP(w, r)
	})
}
