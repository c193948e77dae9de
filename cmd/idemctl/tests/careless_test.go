package tests

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"

	"github.com/rogpeppe/go-internal/testscript"
)

// careless serves POST /charges until the script ends, and sets URL to it. It looks at no key, writes a line to FILE for each
// charge, and answers with bytes that would clear a terminal. It asks for the credentials "Bearer hunter2".
//
//	careless FILE
func careless(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: careless FILE")
	}
	file, err := os.Create(ts.MkAbs(args[0]))
	ts.Check(err)
	var mu sync.Mutex
	charges := 0
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		if r.Header.Get("Authorization") != "Bearer hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		charges++
		_, _ = fmt.Fprintln(file, charges)
		_, _ = fmt.Fprintf(w, `{"id":%d,"\u001b[2J":%d}`, charges, charges)
	}))
	ts.Defer(func() {
		service.Close()
		_ = file.Close()
	})
	ts.Setenv("URL", service.URL+"/charges")
}
