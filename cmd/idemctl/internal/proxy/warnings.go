package proxy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	arrayIndex = lazyRegexp(`(^|[./\[])\d+($|[./\]])`)
	notInBody  = lazyRegexp(`^(query|header|path):`)
	// quotedField is a name that is meant literally, as in a["b c"].
	quotedField = lazyRegexp(`\["[^"]*"\]|\['[^']*'\]`)
	// foreignSyntax is what other tools read as an operator, a template or a source, and key-fields as part of a name.
	foreignSyntax = lazyRegexp(`^$|[\s{}]|[.\[]-\d+($|[.\]])|^(?i:body|format|header|query|path)s?:`)
	knownSource   = lazyRegexp(`^(body:sha256|format:(json|xml|form))$|^(query|header|path):\S`)
)

// Warnings describes what is valid in the configuration but probably not intended.
func (c *Config) Warnings() (warnings []string) {
	for i := range c.Routes {
		r := &c.Routes[i]
		if host := r.Host(); host != "" && host != "localhost" && !strings.ContainsAny(host, ".:") {
			warnings = append(warnings, fmt.Sprintf("route %s matches only the host %q; if that is part of the path, write /%[2]s/", r.Pattern, host))
		}
		for _, warning := range slices.Concat(r.keyWarnings(), c.scopeWarnings(r)) {
			warnings = append(warnings, fmt.Sprintf("route %s: %s", r.Pattern, warning))
		}
	}
	return warnings
}

// scopeWarnings reports a webhook whose event ids a request to another, unverified route can occupy.
func (c *Config) scopeWarnings(r *Route) []string {
	if !r.webhook.on {
		return nil
	}
	if other := c.unverifiedSharing(r); other != nil {
		return []string{fmt.Sprintf("a request to route %s can occupy the id of an event: give each a separate scope", other.Pattern)}
	}
	return nil
}

// keyWarnings describes key-fields that are valid but can lose events or never match.
func (r *Route) keyWarnings() (warnings []string) {
	oneOfBatch := ""
	for _, part := range r.webhook.keyNames {
		if r.isForeign(part) {
			warnings = append(warnings, fmt.Sprintf("key-fields has %q, which matches only a field with exactly that name; "+
				"write a path such as events[0].id or events[*].id, a list such as id,type, alternatives such as a|b, or body:sha256", part))
			continue
		}
		if r.compareNone && strings.HasSuffix(part, "?") {
			warnings = append(warnings, fmt.Sprintf("if the optional part %s is mistyped, different events are dropped as duplicates "+
				"without notice; name it in compare-fields instead of none", part))
		}
		for name := range strings.SplitSeq(strings.TrimSuffix(part, "?"), "|") {
			name = strings.TrimSpace(name)
			if strings.EqualFold(name, "header:Host") {
				warnings = append(warnings, "key-fields has header:Host, which never has a value; write host:*")
			}
			if param, ok := strings.CutPrefix(name, "path:"); ok && !r.hasParameter(param) {
				warnings = append(warnings, fmt.Sprintf("key-fields has %s, but the route has no parameter {%s}", name, param))
			}
			if oneOfBatch == "" && !notInBody().MatchString(name) && arrayIndex().MatchString(name) {
				oneOfBatch = name
			}
		}
	}
	if oneOfBatch != "" && r.webhook.on && !slices.Contains(r.webhook.keyNames, "body:sha256") {
		warnings = append(warnings, fmt.Sprintf("the key %s is one element of an array, so a later batch that repeats this element "+
			"loses its other events; if the sender batches events, write [*] in place of the index, or set key-fields to body:sha256", oneOfBatch))
	}
	return warnings
}

// isForeign reports whether a part of key-fields seems to be written in another syntax.
func (r *Route) isForeign(part string) bool {
	isForm := slices.Contains(r.webhook.keyNames, "format:form") // its fields may be named a[]
	for name := range strings.SplitSeq(quotedField().ReplaceAllString(strings.TrimSuffix(part, "?"), ".name"), "|") {
		name = strings.TrimSpace(name)
		if !knownSource().MatchString(name) && (foreignSyntax().MatchString(name) || !isForm && strings.Contains(name, "[]")) {
			return true
		}
	}
	return false
}

// hasParameter reports whether the pattern has the named parameter, in any syntax that muxPattern accepts.
func (r *Route) hasParameter(name string) bool {
	found, err := regexp.MatchString(`[{:<*]`+regexp.QuoteMeta(name)+`($|[}>/(.])`, r.Pattern)
	return err == nil && found
}
