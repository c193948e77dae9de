package idemhttp_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// A header whose name suggests a secret is stored only on request. A cookie never is.
func ExampleStoreHeaders() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()
	scope := func(r *http.Request) (string, error) { return "storeheaders:" + r.Header.Get("X-Tenant"), nil } // set by a gateway
	protect, err := idemhttp.New(guard, scope, idemhttp.StoreHeaders("X-Upload-Token"))
	if err != nil {
		fmt.Println(err)
		return
	}
	handler := protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Upload-Token", "u-17")
		w.Header().Set("Set-Cookie", "session=1")
	}))

	for range 2 {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set("X-Tenant", "acme")
		r.Header.Set("Idempotency-Key", "k-1")
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		fmt.Println(w.Code, w.Header().Get("Idempotency-Status"), w.Header().Get("X-Upload-Token"), w.Header().Get("Set-Cookie"))
	}

	// Output:
	// 200 executed u-17 session=1
	// 200 replayed u-17
}
