package main

import (
	"context"
	"net/http"
	"testing"

	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/idemtest/probe"
)

// TestProbe holds the orders of programs to all that clients may rely on.
func TestProbe(t *testing.T) {
	t.Parallel()
	s, url := openShop(t)
	idemtest.ExerciseHTTP(t, probe.Config{
		Request: probe.Request{
			URL:    url + "/orders",
			Header: http.Header{"Content-Type": {"application/json"}, "Cookie": {"customer=ann"}},
			Body:   []byte(`{"number":"` + probe.New + `","item":"lamp","quantity":1}`),
		},
		Effects:   func(context.Context) (int64, error) { return -stockOf(t, s, "lamp"), nil },
		OtherBody: []byte(`{"number":"` + probe.New + `","item":"lamp","quantity":2}`),
	})
}
