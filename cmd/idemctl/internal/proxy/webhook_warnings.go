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
)

// KeyWarnings describes key-fields that are valid but can lose events or never match.
func (r *Route) KeyWarnings() (warnings []string) {
	oneOfBatch := ""
	for _, part := range r.webhook.keyNames {
		for name := range strings.SplitSeq(strings.TrimSuffix(part, "?"), "|") {
			name = strings.TrimSpace(name)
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
			"loses its other events; if the sender batches events, set key-fields to body:sha256", oneOfBatch))
	}
	return warnings
}

// hasParameter reports whether the pattern has the named parameter, in any syntax that muxPattern accepts.
func (r *Route) hasParameter(name string) bool {
	found, err := regexp.MatchString(`[{:<*]`+regexp.QuoteMeta(name)+`($|[}>/(.])`, r.Pattern)
	return err == nil && found
}
