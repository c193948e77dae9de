package idemhttp_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Verify the signature outside the middleware, so that a forged request can neither claim an event's id nor read its
// stored response. This is GitHub's scheme; a sender's SDK can replace the comparison.
func ExampleWebhook_verifySignature() {
	sign := func(body []byte) string {
		mac := hmac.New(sha256.New, []byte("the endpoint's secret"))
		mac.Write(body)
		return fmt.Sprintf("sha256=%x", mac.Sum(nil))
	}
	verify := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
			if err != nil || !hmac.Equal([]byte(r.Header.Get("X-Hub-Signature-256")), []byte(sign(body))) {
				http.Error(w, "invalid signature", http.StatusUnauthorized)
				return
			}
			r.Body = io.NopCloser(bytes.NewReader(body)) // the middleware reads it again
			next.ServeHTTP(w, r)
		})
	}

	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "github", nil },
		idemhttp.KeyHeader("X-GitHub-Delivery"), idemhttp.Webhook(nil))
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = guard.Close() }()
	handler := verify(protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { fmt.Println("handled") })))

	const event = `{"action":"opened"}`
	for _, signature := range []string{"forged", sign([]byte(event)), sign([]byte(event)), "forged"} {
		r := httptest.NewRequest(http.MethodPost, "/hooks/github", strings.NewReader(event))
		r.Header.Set("X-GitHub-Delivery", "72d3162e")
		r.Header.Set("X-Hub-Signature-256", signature)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		fmt.Printf("%d %q\n", w.Code, w.Header().Get(idemhttp.HeaderStatus))
	}
	// Output:
	// 401 ""
	// handled
	// 200 "executed"
	// 200 "replayed"
	// 401 ""
}
