package idemhttp_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// A service with an envelope of its own for errors uses it for refusals too.
func ExampleWithProblem() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close()
	scope := func(r *http.Request) (string, error) { return "charges:" + r.Header.Get("X-Tenant"), nil } // set by a gateway
	protect, err := idemhttp.New(guard, scope,
		idemhttp.WithProblem(func(w http.ResponseWriter, _ *http.Request, p *idemhttp.Problem) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(p.Status)
			_ = json.NewEncoder(w).Encode(map[string]any{"ok": false, "reason": p.Code(), "text": p.Message()})
		}))
	if err != nil {
		log.Fatal(err)
	}
	server := httptest.NewServer(protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	defer server.Close()

	res, err := http.Post(server.URL, "application/json", nil)
	if err != nil {
		log.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(res.StatusCode, " ", string(body))
	// Output:
	// 400 {"ok":false,"reason":"key-missing","text":"Idempotency-Key: the header is missing. Nothing was done."}
}
