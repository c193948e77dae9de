package idemhttp

import (
	"fmt"
	"maps"
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/protocol"
)

// Headers this package reads and writes.
const (
	// HeaderKey carries the client's key. See KeyHeader.
	HeaderKey = "Idempotency-Key"
	// HeaderStatus says on every response of a protected method what became of
	// the key: a Status.
	HeaderStatus = "Idempotency-Status"
	// HeaderReplayed is "true" on a response that repeats an earlier one.
	HeaderReplayed = "Idempotent-Replayed"
	// HeaderExpires says, as an HTTP date, until when the key answers repeats.
	// Responses that had to be sent before the record was finished lack it.
	HeaderExpires = "Idempotency-Expires"
)

// keptHeaders are the response headers that describe the content, what to do next, or what a
// browser may do with it. They and those of StoreHeaders are stored with every response. The
// handler's other headers are stored only beside a body, and only if the record has room for them.
func keptHeaders() []string {
	return []string{
		"Allow", "Cache-Control", "Content-Digest", "Content-Disposition", "Content-Encoding",
		"Content-Language", "Content-Location", "Content-Range", "Content-Security-Policy",
		"Content-Security-Policy-Report-Only", "Content-Type", "Cross-Origin-Embedder-Policy",
		"Cross-Origin-Opener-Policy", "Cross-Origin-Resource-Policy", "Deprecation", "Etag", "Expires",
		"Last-Modified", "Link", "Location", "Nel", "Origin-Agent-Cluster", "Permissions-Policy", "Referrer-Policy", "Refresh",
		"Report-To", "Reporting-Endpoints", "Repr-Digest", "Retry-After", "Strict-Transport-Security", "Sunset", "Vary",
		"X-Accel-Redirect", "X-Content-Type-Options", "X-Dns-Prefetch-Control", "X-Download-Options", "X-Frame-Options",
		"X-Permitted-Cross-Domain-Policies", "X-Sendfile", "X-Xss-Protection",
	}
}

// whyRefused returns why a header must never reach another client or another connection, or "".
// The name must be canonical.
func whyRefused(name string) string {
	switch name {
	case "Set-Cookie", "Set-Cookie2", "Authorization", "Www-Authenticate",
		"Authentication-Info", "Proxy-Authenticate", "Proxy-Authentication-Info":
		return "it may hold a secret of one client"
	case "Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade":
		return "it belongs to one connection"
	case "Content-Length", "Date", HeaderStatus, HeaderReplayed, HeaderExpires:
		return "it is generated for every response"
	}
	if strings.HasPrefix(name, "Access-Control-") {
		return "it answers the origin of one request (CORS): set it around the middleware"
	}
	return ""
}

// suggestsSecret reports whether a header's name is like that of a credential.
func suggestsSecret(name string) bool {
	name = strings.ToLower(name)
	words := []string{"token", "key", "secret", "auth", "session", "password", "credential", "cookie", "jwt", "csrf", "xsrf"}
	return slices.ContainsFunc(words, func(word string) bool {
		return strings.Contains(name, word)
	})
}

// isKept reports whether a header is stored with every response.
func (m *middleware) isKept(name string) bool { return m.kept[name] }

// isReplayed reports whether a header of the handler is stored with a response that can be
// replayed. A handler can write any spelling of a name into the map.
func (rec *recorder) isReplayed(name string) bool {
	name = textproto.CanonicalMIMEHeaderKey(name)
	return rec.m.isKept(name) || protocol.IsToken(name) && whyRefused(name) == "" && !suggestsSecret(name) &&
		!listsName(rec.written["Connection"], name) && !listsName(rec.written["Trailer"], name)
}

// listsName reports whether the lines of a header that lists other headers contain the name.
func listsName(lines []string, name string) bool {
	for _, line := range lines {
		for listed := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(listed), name) {
				return true
			}
		}
	}
	return false
}

// headerSet is keptHeaders with the given names added.
func headerSet(more []string) (map[string]bool, error) {
	kept := make(map[string]bool)
	for _, name := range keptHeaders() {
		kept[name] = true
	}
	for _, name := range more {
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		if err := checkStored(canonical); err != nil {
			return nil, fmt.Errorf("StoreHeaders: %w", err)
		}
		kept[canonical] = true
	}
	return kept, nil
}

// checkStored returns an error for what is no header, or none that may be repeated.
func checkStored(name string) error {
	if !protocol.IsToken(name) {
		return fmt.Errorf("%q is not the name of a header", name)
	}
	if why := whyRefused(name); why != "" {
		return fmt.Errorf("%s cannot be stored: %s", name, why)
	}
	return nil
}

// replaceHeader makes to equal from. The map of a ResponseWriter cannot be
// exchanged, only refilled.
func replaceHeader(to, from http.Header) {
	maps.DeleteFunc(to, func(name string, _ []string) bool {
		_, stays := from[name]
		return !stays
	})
	maps.Copy(to, from)
}

func sortedNames(h http.Header) []string {
	names := make([]string, 0, len(h)) // slices.Sorted cannot know how many
	for name := range h {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
