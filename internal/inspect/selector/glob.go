package selector

import (
	"path"
	"strings"
	"unicode/utf8"
)

// matchGlob reports whether a pattern of path.Match fits the whole key, slashes being like any other character.
func matchGlob(pattern, key string) bool {
	var afterStar, unclaimed string // the pattern after the latest *, and the key after what that * has taken
	for key != "" {
		if pattern == "*" {
			return true
		}
		term, char := firstTerm(pattern), firstChar(key)
		switch {
		case term == "*":
			pattern = pattern[1:]
			afterStar, unclaimed = pattern, key
		case matchTerm(term, char):
			pattern, key = pattern[len(term):], key[len(char):]
		case unclaimed != "":
			unclaimed = unclaimed[len(firstChar(unclaimed)):]
			pattern, key = afterStar, unclaimed
		default:
			return false
		}
	}
	return strings.Trim(pattern, "*") == ""
}

// firstTerm returns the class, escape or character with which a pattern begins.
func firstTerm(pattern string) string {
	if strings.HasPrefix(pattern, `\`) {
		return pattern[:1+len(firstChar(pattern[1:]))]
	}
	if !strings.HasPrefix(pattern, "[") {
		return firstChar(pattern)
	}
	for i := 1; i < len(pattern); i++ {
		switch pattern[i] {
		case '\\':
			i++
		case ']':
			return pattern[:i+1]
		}
	}
	return pattern
}

func matchTerm(term, char string) bool {
	if strings.HasPrefix(term, "[") {
		matched, _ := path.Match(term, char) // a malformed class matches nothing
		return matched
	}
	return term == "?" || strings.TrimPrefix(term, `\`) == char
}

func firstChar(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return text[:size]
}
