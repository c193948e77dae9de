// Command githubwebhook deploys what is pushed to the main branch, as the webhooks of GitHub tell it. A delivery that is sent again, by a person or a
// script, gets the response of the first one, and deploys nothing:
//
//	GITHUB_WEBHOOK_SECRET=s3cret go run ./githubwebhook
//
//	push='{"ref":"refs/heads/main","after":"6dcb09b"}'
//	signature=$(printf %s "$push" | openssl dgst -sha256 -hmac s3cret -r | cut -d' ' -f1)
//	curl -i http://127.0.0.1:8080/github -H 'Content-Type: application/json' -H 'X-GitHub-Event: push' \
//		-H 'X-GitHub-Delivery: 72d3162e-cc78-11e3-81ab-4c9367dc0958' -H "X-Hub-Signature-256: sha256=$signature" -d "$push"
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"

	"github.com/google/go-github/v93/github"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func main() { log.Fatal(serve("127.0.0.1:8080", os.Getenv("GITHUB_WEBHOOK_SECRET"))) }

func serve(address, secret string) error {
	if secret == "" {
		return errors.New("GITHUB_WEBHOOK_SECRET is not set: anybody could deploy")
	}
	guard, err := idem.Open("deliveries.db")
	if err != nil {
		return err
	}
	defer guard.Close()
	handler, err := newHandler(guard, []byte(secret), func(_ context.Context, commit string) error {
		log.Println("deploying", commit)
		return nil
	})
	if err != nil {
		return err
	}
	return http.ListenAndServe(address, handler)
}

// newHandler has deploy called with each commit that is pushed to the main branch.
func newHandler(guard *idem.Guard, secret []byte, deploy func(ctx context.Context, commit string) error) (http.Handler, error) {
	protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "github", nil },
		idemhttp.KeyHeader(github.DeliveryIDHeader), idemhttp.Webhook(nil))
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("POST /github", checkSignature(secret, protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var push github.PushEvent
		if err := json.NewDecoder(r.Body).Decode(&push); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if github.WebHookType(r) != "push" || push.GetRef() != "refs/heads/main" {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		if err := deploy(r.Context(), push.GetAfter()); err != nil {
			idemhttp.Fail(r.Context(), err) // nothing was deployed: to send the delivery again tries again
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprintln(w, "deployed", push.GetAfter())
	}))))
	return mux, nil
}

// checkSignature stands before the protection. Otherwise a stranger could use up the id of a delivery, and GitHub's own would be taken for a repeat.
func checkSignature(secret []byte, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, 25<<20) // GitHub sends no more
		body, err := github.ValidatePayload(r, secret)
		if err != nil {
			http.Error(w, "the signature is not valid", http.StatusUnauthorized)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	})
}
