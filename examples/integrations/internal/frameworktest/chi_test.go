package frameworktest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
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
	router.With(chiStack(f, protect)...).HandleFunc("/{scenario}", func(w http.ResponseWriter, r *http.Request) {
		f.Enter()
		answer := func(status int, body string) {
			w.Header().Set("Content-Type", "text/plain")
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
	return Serve(t, f.WithTimeout(router))
}

func chiStack(f *Fixture, protect func(http.Handler) http.Handler) chi.Middlewares {
	if f.Unprotected {
		protect = func(next http.Handler) http.Handler { return next }
	}
	switch f.Stack {
	case Session:
		return chi.Chain(openSession, protect, saveSession)
	case Compression:
		return chi.Chain(middleware.Compress(1), protect)
	case Transaction:
		return chi.Chain(protect, transaction(f))
	}
	return chi.Chain(protect)
}

type sessionKey struct{}

func openSession(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), sessionKey{}, w)))
	})
}

func saveSession(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Set-Cookie", OwnCookie)
		r.Context().Value(sessionKey{}).(http.ResponseWriter).Header().Add("Set-Cookie", SessionCookie)
		next.ServeHTTP(w, r)
	})
}

func transaction(f *Fixture) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			observed := middleware.NewWrapResponseWriter(w, r.ProtoMajor)
			next.ServeHTTP(observed, r)
			if observed.Status() < http.StatusBadRequest {
				f.Commit()
			}
		})
	}
}
