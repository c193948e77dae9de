package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
)

var placed atomic.Int64

// place replaces the printed function, which only sleeps and prints.
func place(ctx context.Context, _ string) (string, error) {
	if err := work(ctx); err != nil {
		return "", err
	}
	return fmt.Sprint(placed.Add(1)), nil
}

// listenAndServe uses a free port instead of the printed one.
func listenAndServe(_ string, handler http.Handler) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Printf("listening on http://%s\n", listener.Addr())
	return http.Serve(listener, observe(handler, placed.Load))
}
