package period

import (
	"strings"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
)

// Scope returns the scope that each uses in the named period. A scope cannot hold "/" or "+", which become "." and "_".
func Scope(scope, name string) string {
	return ID(scope, strings.NewReplacer("/", ".", "+", "_").Replace(name))
}

// InKey reports whether run or each has added a period to a key.
func InKey(scope, id string) bool { return In(id) || In(unescape(scope)) }

// InCalendar reports whether a key has a calendar period in a zone that exists or has no name.
func InCalendar(scope, id string) bool {
	if !strings.Contains(scope, "@") && !strings.Contains(id, "@") {
		return false
	}
	name, end := OfKey(scope, id)
	return !end.IsZero() || strings.Contains(name, "@+") || strings.Contains(name, "@-")
}

// InRecord reports whether a record with that built-in kind and key is that of a periodic job. For
// a function, it requires more of the key, which a program can spell as it likes.
func InRecord(builtinKind, scope, id string) bool {
	return builtinKind == kind.Run && InKey(scope, id) || builtinKind == kind.Func && InCalendar(scope, id)
}

// OfKey is Of for a key of run or each.
func OfKey(scope, id string) (period string, end time.Time) {
	if period, end := Of(unescape(scope)); period != "" {
		return period, end
	}
	return Of(id)
}

// unescape restores the name of the period in a scope. In the name of a zone, a digit follows every "+" and no "_".
func unescape(scope string) string {
	text := []byte(strings.ReplaceAll(scope, ".", "/"))
	for i := 1; i < len(text); i++ {
		if text[i-1] == '_' && '0' <= text[i] && text[i] <= '9' {
			text[i-1] = '+'
		}
	}
	return string(text)
}

// Ended reports whether the period of a key has a known end that has passed, so that no later call uses the key.
func Ended(scope, id string) bool {
	_, end := OfKey(scope, id)
	return !end.IsZero() && !time.Now().Before(end)
}
