package proxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/protocol"
)

// describe tells the middleware about a route. An event may be redelivered at another path, but a sender may also deliver one
// event to two endpoints, each of which must handle it. So the path is compared only where it can distinguish endpoints.
func (c *Config) describe(r *Route) protocol.Route {
	d := protocol.Route{CompareAll: r.compareAll, TakesEvents: r.takesEvents(), Verified: r.verified()}
	if !r.webhook.on {
		return d
	}
	d.AnyPath = len(c.sharing(r)) == 0 && r.keyDeterminesPath()
	d.AnyCredentials = r.verified() && !c.namesCredentials(*r) // the signature identifies the sender
	return d
}

// keyDeterminesPath reports whether all wildcards of the route are required parts of its key.
func (r *Route) keyDeterminesPath() bool {
	s, inKey := shapeOf(r.Pattern), 0
	for _, w := range wildcards(r.Pattern) {
		if slices.Contains(r.webhook.keyNames, "path:"+w.name) {
			inKey++
		}
	}
	return !s.rest && inKey == strings.Count(strings.Join(s.segments, "/"), anySegment)
}

// spellings returns the paths other than sent at which a sender is likely to have reached the endpoint that matched.
func spellings(matched, sent string) []string {
	return slices.DeleteFunc([]string{matched, toggleSlash(matched)}, func(path string) bool { return path == sent })
}

// keySource names the fields or the header that hold the key, as idemhttp does in the counts of a route.
func (r *Route) keySource() string {
	return cmp.Or(strings.Join(r.webhook.keyNames, ", "), r.keyHeader, idemhttp.HeaderKey)
}
