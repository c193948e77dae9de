package idemhttp

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/history"
	"github.com/idembolt/idem/internal/private"
)

const (
	// maxRoutes bounds the routes that a middleware counts separately: the function of Route may return anything.
	maxRoutes = 100
	// otherRoutes names the routes beyond maxRoutes.
	otherRoutes = "*"
	// foundInterval is how often the store learns that a route has found its key. A remote store needs a round trip for it.
	foundInterval = time.Minute
	// logInterval is the longest time for which a logCount omits its events.
	logInterval = time.Hour
)

// routeTallies count the requests of each route since the middleware was made. The zero value is ready for use.
type routeTallies struct {
	mu      sync.Mutex
	byRoute map[string]*tally
}

type tally struct {
	route               string
	keyed               uint64
	keyless, unrecorded logCount
	foundAt, rejectedAt time.Time
	ownHostAt           time.Time
}

// logCount counts events that are too many to log them all.
type logCount struct {
	total    uint64
	logged   uint64 // the total at loggedAt
	loggedAt time.Time
}

// add reports whether a log line is due: for the first event, and after ten times as many or
// logInterval.
func (c *logCount) add() bool {
	c.total++
	if c.total < 10*c.logged && time.Since(c.loggedAt) < logInterval {
		return false
	}
	c.logged, c.loggedAt = c.total, time.Now()
	return true
}

// update changes the tally of a route, and returns a copy of it and the result of change.
func (t *routeTallies) update(route string, change func(*tally) bool) (tally, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byRoute[route] == nil && len(t.byRoute) >= maxRoutes {
		route = otherRoutes
	}
	n := t.byRoute[route]
	if n == nil {
		if t.byRoute == nil {
			t.byRoute = make(map[string]*tally)
		}
		n = &tally{route: strings.Clone(route)}
		t.byRoute[n.route] = n
	}
	due := change(n)
	return *n, due
}

// addKeyed reports whether the store is due to learn of it.
func (n *tally) addKeyed() bool {
	n.keyed++
	return storeIsDue(&n.foundAt)
}

// storeIsDue reports whether foundInterval has passed since last, which it then sets to now.
func storeIsDue(last *time.Time) bool {
	if time.Since(*last) < foundInterval {
		return false
	}
	*last = time.Now()
	return true
}

// keySource names the fields or the header that hold the key.
func (c *config) keySource() string { return cmp.Or(strings.Join(c.keyFields, ", "), c.keyHeader) }

// countKeyed counts a request that has its key.
func (m *middleware) countKeyed(route string) {
	if n, due := m.tallies.update(route, (*tally).addKeyed); due {
		m.countRoute(n.route, history.KeyFound, nil)
	}
}

// countKeyless counts a request that passes without a key.
func (m *middleware) countKeyless(r *http.Request) {
	n, due := m.tallies.update(m.route(r), func(n *tally) bool { return n.keyless.add() })
	var warning error
	if due {
		source, level := m.keySource(), slog.LevelInfo // clients may omit the standard header, and it cannot be mistyped
		if !strings.EqualFold(source, HeaderKey) {
			level = slog.LevelWarn
			warning = fmt.Errorf("route %q passes requests that have no %s without protection: %d of %d so far",
				n.route, source, n.keyless.total, n.keyless.total+n.keyed)
		}
		if m.logger != nil {
			m.logger.LogAttrs(context.WithoutCancel(r.Context()), level, "request passed without a key",
				slog.String("route", n.route), slog.String("key_source", source), slog.Uint64("keyless", n.keyless.total), slog.Uint64("keyed", n.keyed))
		}
	}
	m.countRoute(n.route, history.Keyless, warning)
}

// countRejectedKey makes the route of a webhook known to the store, so that doctor can name it even
// if it never finds its key.
func (m *middleware) countRejectedKey(r *http.Request) {
	if n, due := m.tallies.update(m.route(r), func(n *tally) bool { return storeIsDue(&n.rejectedAt) }); due {
		m.countRoute(n.route, history.Admitted, nil)
	}
}

// countUnrecorded counts a webhook's answer that is neither an error nor the route's success. The
// handler has probably done its work, and no record shows that.
func (m *middleware) countUnrecorded(r *http.Request, route string, status int) {
	const problem = "webhook answer is not the route's success, so each redelivery runs the handler again"
	n, due := m.tallies.update(route, func(n *tally) bool { return n.unrecorded.add() })
	switch {
	case !due:
	case m.logger != nil:
		m.logger.LogAttrs(context.WithoutCancel(r.Context()), slog.LevelWarn, problem,
			slog.String("route", n.route), slog.Int("status", status), slog.Uint64("unrecorded", n.unrecorded.total))
	default: // the guard may have a logger
		m.countRoute(n.route, history.KeyFound, fmt.Errorf("%s: route %q, status %d, %d so far", problem, n.route, status, n.unrecorded.total))
	}
}

// countMismatch counts a webhook delivery whose key was used with other content. It is logged like every rejection.
func (m *middleware) countMismatch(route string) {
	n, _ := m.tallies.update(route, func(*tally) bool { return false })
	m.countRoute(n.route, history.Mismatch, nil)
}

func (m *middleware) countRoute(route string, fact history.RouteFact, warning error) {
	private.CountRoute(m.guard, history.NewRoute(route, m.keySource()), fact, warning)
}
