// Command chi is an order service on the router chi. Tell it the same thing
// twice and it does it once:
//
//	go run . --listen 127.0.0.1:8080
//	curl -i http://127.0.0.1:8080/v1/orders -H 'Authorization: Bearer acme-token' \
//		-H 'Content-Type: application/json' -H 'Idempotency-Key: try-1' -d '{"item":"book"}'
//
// Where the protection goes is shown by newRouter, and in which order CORS, compression
// and a timeout go around it, by around.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/idembolt/idem"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "chi:", err)
		os.Exit(1)
	}
}

// run serves until ctx ends. The server stops before the guard, on which its
// handlers work.
func run(ctx context.Context, args []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("chi", flag.ContinueOnError)
	listen := flags.String("listen", "127.0.0.1:8080", "address to listen on")
	db := flags.String("db", "orders.db", "file that keeps the answers to requests")
	timeout := flags.Duration("timeout", 10*time.Second, "how long a client waits before it is told to come back")
	if err := flags.Parse(args); err != nil {
		return err
	}
	guard, err := idem.Open(*db, idem.WithPolicy(idem.Orders))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, guard.Close()) }()
	router, err := newRouter(guard, newOrders(), map[string]string{"acme-token": "acme", "globex-token": "globex"})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		return fmt.Errorf("%w; --listen takes another address", err)
	}
	fmt.Fprintf(out, "listening on http://%s\n", listener.Addr())
	server := &http.Server{
		Handler: around(router, []string{"https://shop.example", "https://admin.example"}, *timeout),
		// A slow body has to be cut off here: idemhttp.BodyTimeout has no effect behind
		// http.TimeoutHandler.
		ReadTimeout: *timeout / 2,
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	err = server.Shutdown(context.WithoutCancel(ctx))
	<-ended
	return err
}
