// This file is compiled into each program under test. The test and the program coordinate through
// named signals, which stay raised for the life of the process.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
)

type testSignal struct {
	raised chan struct{}
	raise  func()
}

var signals sync.Map

func named(name string) testSignal {
	raised := make(chan struct{})
	s, _ := signals.LoadOrStore(name, testSignal{raised, sync.OnceFunc(func() { close(raised) })})
	return s.(testSignal)
}

func isRaised(name string) bool {
	select {
	case <-named(name).raised:
		return true
	default:
		return false
	}
}

var attempts atomic.Int64

// work runs in the middle of an order. Like real work, it fails if its context has ended.
func work(ctx context.Context) error {
	first := attempts.Add(1) == 1
	named("working").raise()
	if isRaised("hold-work") {
		<-named("release").raised
	}
	if first && isRaised("fail-once") {
		return errors.New("the stock service is unavailable")
	}
	return ctx.Err()
}

// observe adds the test's routes to a program, and signals the progress of each POST.
func observe(program http.Handler, orders func() int64) http.Handler {
	var posts atomic.Int64
	var running sync.WaitGroup
	mux := http.NewServeMux()
	mux.Handle("/", program)
	mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		running.Add(1)
		defer running.Done()
		n := posts.Add(1)
		named(fmt.Sprint("posted-", n)).raise()
		defer named(fmt.Sprint("handled-", n)).raise()
		stop := context.AfterFunc(r.Context(), named(fmt.Sprint("dropped-", n)).raise)
		defer stop()
		if n <= 2 && isRaised("hold-uploads") {
			<-named(fmt.Sprint("read-", n)).raised
		}
		program.ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /test/raise/{name}", func(_ http.ResponseWriter, r *http.Request) {
		named(r.PathValue("name")).raise()
	})
	mux.HandleFunc("GET /test/await/{name}", func(_ http.ResponseWriter, r *http.Request) {
		<-named(r.PathValue("name")).raised
	})
	mux.HandleFunc("GET /test/orders", func(w http.ResponseWriter, _ *http.Request) {
		running.Wait()
		fmt.Fprint(w, orders())
	})
	return mux
}
