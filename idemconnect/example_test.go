package idemconnect_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

// A service whose clients say which tenant they are, and a client that keeps the key of a charge itself.
func Example() {
	dir, err := os.MkdirTemp("", "idemconnect")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	guard, err := idem.Open(filepath.Join(dir, "payments.db"), idem.WithPolicy(idem.Payments))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close()

	protect, err := idemconnect.NewServer(guard, idemconnect.Config{
		Scope: func(_ context.Context, call *idemrpc.Call) (string, error) {
			tenant := call.Header.Get("Tenant") // a real one comes from what the authentication has found
			if tenant == "" {
				return "", errors.New("no tenant")
			}
			return "charges:" + tenant, nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	services := connect.NewServer(protect)
	paymentspbconnect.RegisterPaymentsHandler(services, new(payments))
	mux := http.NewServeMux()
	connecthttp.Mount(mux, services)
	server := httptest.NewServer(mux)
	defer server.Close()

	retry := idemconnect.NewClient(idemconnect.ClientConfig{})
	client := paymentspbconnect.NewPaymentsClient(connect.NewClient(connecthttp.NewTransport(server.Client(), server.URL), retry))
	ctx, info := connect.NewClientContext(idemconnect.WithKey(context.Background(), "order-17"))
	info.RequestHeader().Set("Tenant", "shop")
	for _, cents := range []int64{1999, 1999, 2500} {
		reply, err := client.Charge(ctx, &paymentspb.ChargeRequest{Order: "17", Cents: cents})
		if err != nil {
			fmt.Println(err)
			continue
		}
		fmt.Println(reply.GetId(), reply.GetCents())
	}
	// Output:
	// charge of 17 1999
	// charge of 17 1999
	// invalid_argument: This key was used before with another request. This one was not executed. It differs in cents.
}
