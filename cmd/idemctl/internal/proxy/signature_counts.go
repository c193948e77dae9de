package proxy

import (
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/history"
	"github.com/idembolt/idem/internal/private"
)

// signatureCounts reports to doctor how many signed requests in a row a webhook has rejected. The store sums the counts in
// memory, so a forged request causes no separate commit.
type signatureCounts struct {
	guard *idem.Guard
	route history.Route
	clear atomic.Bool // the store knows that the latest request passed
}

func newSignatureCounts(g *idem.Guard, r *Route) *signatureCounts {
	return &signatureCounts{guard: g, route: history.NewRoute(r.Pattern, r.keySource())}
}

// rejected counts a request whose signature was not accepted, unless it has none in any scheme, like those of scanners.
func (c *signatureCounts) rejected(h http.Header) {
	for name := range h {
		if strings.Contains(name, "Signature") || strings.Contains(name, "Hmac") {
			private.CountRoute(c.guard, c.route, history.BadSignature, nil)
			c.clear.Store(false)
			return
		}
	}
}

// passing ends the count when a request reaches next. A route that no longer verifies signatures ends it too.
func (c *signatureCounts) passing(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !c.clear.Swap(true) {
			private.CountRoute(c.guard, c.route, history.Admitted, nil)
		}
		next.ServeHTTP(w, r)
	})
}
