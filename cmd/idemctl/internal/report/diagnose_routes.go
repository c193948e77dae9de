package report

import (
	"fmt"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// persistentRequests is the count from which a route's finding is a warning. Fewer also occur on a working route, from
// verification requests or manual tests, and must not fail doctor --strict.
const persistentRequests = 5

// standardKeyHeader cannot be mistyped, and clients of a route with an optional key are free to omit it.
const standardKeyHeader = "Idempotency-Key"

// diagnoseRoutes looks for HTTP routes that do not protect their requests.
func diagnoseRoutes(a *app.App, f *findings, s *statistics) {
	routes := s.routes()
	for _, r := range routes {
		if r.Keyless > 1 && r.NeverKeyed(routes) { // one may be the sender's verification of a new route
			reportKeyless(f, r)
		}
		if r.Mismatches > 0 {
			reportMismatches(a, f, r)
		}
		if r.BadSignatures >= persistentRequests || r.BadSignatures > 0 && !r.KeyFound { // a working route also gets forgeries
			reportBadSignatures(f, r)
		}
		if r.OtherHosts > 0 {
			reportOtherHosts(f, r)
		}
		if r.OwnHost {
			reportOwnHost(f, r)
		}
	}
}

func reportKeyless(f *findings, r summary.Route) {
	level, fix := severityOfCount(r.Keyless), "Compare key-fields or key-header (idemhttp.KeyFields, KeyHeader) with a real request. "+
		"The finding ends when a request has the key."
	if strings.EqualFold(r.KeySource, standardKeyHeader) {
		level, fix = severityNote, "Have clients send the header. For a webhook, set key-fields or key-header (idemhttp.KeyFields, KeyHeader)."
	}
	f.add(level, "keyless-route",
		fmt.Sprintf("%s never found its key in 14 days: %s passed without %s",
			routeTitle(r), human.Plural(int(r.Keyless), "request"), render.Printable(r.KeySource)),
		advice{why: "The key is optional, so these requests ran unprotected, and every duplicate ran again.", fix: fix})
}

func reportMismatches(a *app.App, f *findings, r summary.Route) {
	f.add(severityOfCount(r.Mismatches), "webhook-mismatches",
		fmt.Sprintf("%s rejected %s in 14 days: an earlier, different request had the same key",
			routeTitle(r), human.Plural(int(r.Mismatches), "webhook request")),
		advice{
			why: "If the sender uses one id for different events, the later ones were not handled. If it changes redeliveries, it keeps retrying.",
			fix: "The log names the differing parts. Add fields that distinguish events to key-fields, and those that change in redeliveries " +
				"to ignore-fields (idemhttp.KeyFields, IgnoreFields). Then have the sender redeliver the rejected events. " +
				"If the host or query differs, add host:* or query:* to ignore-fields for a URL that has moved, " +
				"or host:* or query:NAME to key-fields for separate tenants. " +
				"If the path differs, give each endpoint a separate scope or add its path parameter to key-fields.",
			commands: []string{a.Hint("stats")},
		})
}

func reportBadSignatures(f *findings, r summary.Route) {
	f.add(severityOfCount(r.BadSignatures), "bad-signatures",
		fmt.Sprintf("%s rejected the signature of its last %s", routeTitle(r), human.Plural(int(r.BadSignatures), "signed request")),
		advice{
			why: "Unless these requests were forged, the sender's events are not reaching the service.",
			fix: "The proxy's log has the reason. Compare secret-file and signature with the sender's settings, and check the clock. " +
				"Then restart the proxy and have the sender redeliver. The finding ends when the route accepts a request.",
		})
}

func reportOtherHosts(f *findings, r summary.Route) {
	level := severityOfCount(r.OtherHosts)
	if r.FoundLast { // the gateway was corrected, or the other hosts are meant to pass
		level = severityNote
	}
	f.add(level, "other-hosts",
		fmt.Sprintf("%s missed %s in 14 days only because of the host", routeTitle(r), human.Plural(int(r.OtherHosts), "request")),
		advice{
			why: "These requests ran unprotected, so every duplicate ran again. A route that verifies signatures rejected them instead.",
			fix: "The proxy's log names the host that arrived. Have the gateway pass the original one (nginx: proxy_set_header Host $http_host), " +
				"or add a route for it.",
		})
}

func reportOwnHost(f *findings, r summary.Route) {
	f.add(severityNote, "own-host", routeTitle(r)+" had the server's own address as the host in a key in the last 14 days",
		advice{
			why: "If a gateway replaces the host, tenants share their keys: an event is acknowledged without running if another tenant has used its id.",
			fix: "Have the gateway pass the original host (nginx: proxy_set_header Host $http_host). " +
				"That changes the keys, so recorded events run again if they are redelivered.",
		})
}

func severityOfCount(requests uint64) severity {
	if requests < persistentRequests {
		return severityNote
	}
	return severityWarning
}

func routeTitle(r summary.Route) string {
	if r.Route == "" {
		return "A route of idemhttp"
	}
	return "Route " + render.Printable(r.Route)
}
