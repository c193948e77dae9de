package frameworktest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/go-chi/chi/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// TestChi is the reference for the other frameworks, because chi uses idemhttp without an adapter.
func TestChi(t *testing.T) { Run(t, startChi) }

type userKey struct{}

func startChi(t *testing.T, f *Fixture) string {
	user := func(r *http.Request) string { return r.Context().Value(userKey{}).(string) }
	protect, err := idemhttp.New(f.Guard, func(r *http.Request) (string, error) { return user(r), nil }, f.Options...)
	require.NoError(t, err)
	router := chi.NewRouter()
	router.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, "ann")))
		})
	})
	router.With(protect).HandleFunc("/{scenario}", func(w http.ResponseWriter, r *http.Request) {
		f.Runs.Add(1)
		answer := func(status int, body string) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
		switch chi.URLParam(r, "scenario") {
		case "success":
			answer(http.StatusCreated, user(r))
		case "empty":
			w.WriteHeader(http.StatusNoContent)
		case "error":
			answer(http.StatusPaymentRequired, "declined")
		case "busy":
			w.WriteHeader(http.StatusTooManyRequests)
		case "unsent":
			idemhttp.Fail(r.Context(), errors.New("offline"))
			w.WriteHeader(http.StatusBadGateway)
		case "panic":
			panic("bug")
		case "redirect":
			http.Redirect(w, r, "/next", http.StatusSeeOther)
		case "stream":
			answer(http.StatusOK, "a")
			w.(http.Flusher).Flush()
			f.Pause()
			_, _ = io.WriteString(w, "b")
		case "broken":
			answer(http.StatusOK, Large)
			panic("bug")
		case "short":
			w.Header().Set("Content-Length", "9")
			answer(http.StatusOK, "part")
		case "slow":
			<-r.Context().Done()
			w.WriteHeader(http.StatusGatewayTimeout)
		case "large":
			answer(http.StatusOK, Large)
		}
	})
	return Serve(t, router)
}
