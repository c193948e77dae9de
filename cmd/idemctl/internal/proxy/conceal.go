package proxy

import (
	"errors"
	"strings"
)

var (
	mentionsSecret = lazyRegexp(`(?i)secret|signature|whsec_`)
	// quotedName is where an error quotes a word that the parser could not place.
	quotedName = lazyRegexp(`(unknown setting|mapping key|anchor) ("(?:[^"\\]|\\.)*"|'[^']*')`)
	// labeledSecret is a secret that is recognizable in any part of an error.
	labeledSecret = lazyRegexp(`(whsec_|secret-file[:=])[^\s"]*[^\s":]`)
)

// conceal removes from the errors about source, a file or a route, whatever may be a misplaced secret. A secret can be
// any text, so an unknown name stays only if it is a misspelled setting.
func conceal(source string, errs []error) {
	if !mentionsSecret().MatchString(source) {
		return
	}
	for _, err := range errs {
		e, ok := errors.AsType[*Error](err)
		if !ok {
			continue
		}
		text := e.err.Error()
		if !strings.Contains(text, ": did you mean ") {
			text = quotedName().ReplaceAllString(text, "$1 (not shown: it may be a secret)")
		}
		e.err = errors.New(labeledSecret().ReplaceAllString(text, "$1..."))
	}
}
