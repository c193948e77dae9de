package idemhttp

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/core/history"
)

// ownHostWarning is logged when the host in a key cannot distinguish tenants.
const ownHostWarning = "the host in the key is this server's own address, so tenants that use the same id lose events: " +
	"have the gateway pass the original host (nginx: proxy_set_header Host $http_host)"

func isHost(from source) bool { return from.origin == wholeHost }

// watchKeyHost reports a key whose host a gateway seems to have replaced, once per route and logInterval.
func (m *middleware) watchKeyHost(r *http.Request) {
	if !m.key.has(isHost) || !namesOwnAddress(r) {
		return
	}
	n, due := m.tallies.update(m.route(r), (*tally).addOwnHost)
	if !due {
		return
	}
	if m.logger != nil {
		m.logger.LogAttrs(context.WithoutCancel(r.Context()), slog.LevelWarn, ownHostWarning,
			slog.String("route", n.route), slog.String("host", hostName(r.Host)))
	}
	m.countRoute(n.route, history.OwnHost, fmt.Errorf("route %q: %s", n.route, ownHostWarning))
}

// addOwnHost reports whether a warning is due.
func (n *tally) addOwnHost() bool {
	if time.Since(n.ownHostAt) < logInterval {
		return false
	}
	n.ownHostAt = time.Now()
	return true
}

// namesOwnAddress reports whether the host of a request is a loopback address, or the address at which the request arrived.
func namesOwnAddress(r *http.Request) bool {
	host := hostName(r.Host)
	ip := net.ParseIP(strings.Trim(host, "[]"))
	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return host == "localhost" || ip.IsLoopback() || ip.IsUnspecified() || isTCP && ip.Equal(local.IP)
}
