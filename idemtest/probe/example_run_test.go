package probe_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/idembolt/idem/idemtest/probe"
)

// A handler that does not look at the key charges again for every repeat.
func ExampleRun() {
	var charges atomic.Int64
	report, err := probe.Run(context.Background(), probe.Config{
		Request: probe.Request{URL: "/charges", Body: []byte(`{"amount":5}`)},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusCreated)
			fmt.Fprintf(w, `{"id":%d}`, charges.Add(1))
		}),
		Effects: func(context.Context) (int64, error) { return charges.Load(), nil },
		Checks:  []string{"repeat"},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, found := range report.Checks {
		fmt.Printf("%s: %s\n%s\n", found.Check, found.Verdict, found.Saw)
	}
	// Output:
	// repeat: wrong
	// 201 ×3; a duplicate ran the work again; the answers differ in /id
}
