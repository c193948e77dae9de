package proxy

import (
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/idembolt/idem/internal/protocol"
)

// The proxy recognizes detours, and idemhttp records them: see its file detour.go.

// takesEvents reports whether the route's keys are ids that others than their sender can know.
func (r *Route) takesEvents() bool { return r.webhook.on || r.keyFields }

// detourCaution names the change after which the record of a detour cannot be distinguished from a
// forgery.
const detourCaution = "events that were recorded as detours run again if you change the sender's URL instead"

// logDetours logs the 1st, 10th, 100th and so on of a route's detours. It omits the path, which may hold a token.
func logDetours(route *Route, log *slog.Logger, next http.Handler) http.Handler {
	var count atomic.Int64
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if protocol.ProxiedFrom(r.Context()).Detour {
			if total := count.Add(1); isPowerOfTen(total) {
				log.Warn("request took a detour, such as a trailing slash: if the sender always does, correct the route to match its URL",
					"route", route.Pattern, "total", total, "caution", detourCaution)
			}
		}
		next.ServeHTTP(w, r)
	})
}

func isPowerOfTen(n int64) bool { return strings.TrimRight(strconv.FormatInt(n, 10), "0") == "1" }

// asCompared forwards an event without the differences that duplicates are not compared by, but that can select another
// handler: the spelling of the host and, for a webhook, a protocol upgrade, which would leave its key interrupted.
func asCompared(route *Route, upstream http.Handler) http.Handler {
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
