package proxy

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// A detour is a request that matches a route but that the service may send to another handler, because of the spelling
// of its path or an override. That handler may answer 200 without checking a signature. A sender may also use such a
// spelling for every delivery, so a detour is neither rejected nor rewritten. Unless its signature is verified, it is
// recorded in a separate scope, where it cannot occupy the id of a direct delivery.

const detourPrefix = "detour:"

var errDetour = errors.New("the request is recorded in the scope for detours")

// takesEvents reports whether the route's keys are ids that others than their sender can know.
func (r *Route) takesEvents() bool { return r.webhook.on || r.keyFields }

// detourScope derives the scope of detours from that of direct requests. The derivation is a stored format.
func detourScope(direct idemhttp.ScopeFunc) idemhttp.ScopeFunc {
	return func(r *http.Request) (string, error) {
		scope, err := direct(r)
		if len(detourPrefix)+len(scope) > idem.MaxScopeBytes {
			scope = fmt.Sprintf("%s%.16x", hashedTenant, sha256.Sum256([]byte(scope)))
		}
		return detourPrefix + scope, err
	}
}

// logDetours logs the 1st, 10th, 100th and so on of a route's detours. It omits the path, which may hold a token.
func logDetours(route Route, log *slog.Logger, next http.Handler) http.Handler {
	var count atomic.Int64
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if total := count.Add(1); strings.TrimRight(strconv.FormatInt(total, 10), "0") == "1" {
			log.Warn("request took a detour, such as a trailing slash: if the sender always does, correct the route to match its URL",
				"route", route.Pattern, "total", total)
		}
		next.ServeHTTP(w, r)
	})
}

// detour serves the detours of a route. A record in the route's own scope still answers them: it may be imported, stored by
// an earlier release, or that of the genuine delivery of which the detour is a copy.
type detour struct {
	protect  func(http.Handler) http.Handler // in the route's scope
	recorded http.Handler                    // forwards in the scope for detours
	upstream http.Handler
}

func (d *detour) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	outer := &mutableWriter{w}
	d.protect(http.HandlerFunc(func(_ http.ResponseWriter, claimed *http.Request) {
		if !idemhttp.Fail(claimed.Context(), errDetour) { // the request passes unprotected
			d.upstream.ServeHTTP(w, claimed)
			return
		}
		outer.ResponseWriter = discardingWriter{}
		again := r.WithContext(r.Context())
		again.Body = claimed.Body
		d.recorded.ServeHTTP(w, again)
	})).ServeHTTP(outer, r)
}

// mutableWriter is a response writer that can be replaced while a middleware holds it.
type mutableWriter struct{ http.ResponseWriter }

func (w *mutableWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

type discardingWriter struct{}

func (discardingWriter) Header() http.Header         { return http.Header{} }
func (discardingWriter) Write(p []byte) (int, error) { return len(p), nil }
func (discardingWriter) WriteHeader(int)             {}

// asCompared forwards an event without the differences that duplicates are not compared by, but that can select another
// handler: the spelling of the host and, for a webhook, a protocol upgrade, which would leave its key interrupted.
func asCompared(route Route, upstream http.Handler) http.Handler {
	webhook := route.webhook.on
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := strings.ToLower(strings.TrimSuffix(r.Host, "."))
		if name, port, err := net.SplitHostPort(host); err == nil {
			host = net.JoinHostPort(strings.TrimSuffix(name, "."), port)
		}
		if upgrades := webhook && r.Header["Upgrade"] != nil; upgrades || host != r.Host {
			r = r.Clone(r.Context())
			r.Host = host
			if upgrades {
				r.Header.Del("Upgrade")
			}
		}
		upstream.ServeHTTP(w, r)
	})
}
