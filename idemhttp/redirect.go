package idemhttp

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/idembolt/idem"
)

// Routers redirect /orders to /orders/, or the reverse, before any handler runs. The client follows with the same key, and
// sends its retries to the first URL again.

// redirectAdvice is logged when a request is rejected although it may have followed such a redirect.
const redirectAdvice = "the key holds a redirect from this URL with or without its final slash: " +
	"if the service never sends 307 or 308 after doing the work, add them to free-on (FreeOn)"

// keepsMethod reports whether a status makes the client send the same request to another URL.
func keepsMethod(status int) bool {
	return status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
}

// otherSlash returns the escaped path of the request with its final slash added or removed.
func (x *exchange) otherSlash() string {
	path, had := strings.CutSuffix(x.r.URL.EscapedPath(), "/")
	if had {
		return path
	}
	return path + "/"
}

// redirectsSlash reports whether the response is such a redirect. Others may follow the work. Scheme and port are not compared,
// because a TLS terminator changes them.
func (x *exchange) redirectsSlash() bool {
	if !keepsMethod(x.rec.status) {
		return false
	}
	target, err := x.r.URL.Parse(x.rec.written.Get("Location"))
	if err != nil {
		return false
	}
	path, _ := url.PathUnescape(x.otherSlash()) // routers escape it in their own ways; EscapedPath is always valid
	host := hostName(target.Host)
	sameHost := host == "" || host == hostName(x.r.Host) || host == hostName(x.r.Header.Get("X-Forwarded-Host"))
	return sameHost && path != "" && target.Path == path && canonicalQuery(target.RawQuery) == canonicalQuery(x.r.URL.RawQuery)
}

// matchesRedirected tries the form in which the request was recorded if it followed such a redirect.
func (x *exchange) matchesRedirected(ctx context.Context, rec idem.Record, same func(idem.Parts) bool) bool {
	if x.m.webhook || x.isDetour(&rec) || !same(x.atPath(ctx, x.otherSlash(), rec)) {
		return false
	}
	var stored Response
	if stored.UnmarshalBinary(rec.Value) != nil {
		return true
	}
	x.redirectStored = keepsMethod(stored.Status)
	if x.redirectStored || stored.Status == http.StatusMovedPermanently || stored.Status == http.StatusNotFound {
		return false // these are about the other URL, and behind a gateway their Location may be this one
	}
	if stored.Status/100 != 3 {
		return true
	}
	target, err := x.r.URL.Parse(stored.Header.Get("Location"))
	return err != nil || target.Path != x.r.URL.Path // otherwise it would send the client to this URL forever
}
