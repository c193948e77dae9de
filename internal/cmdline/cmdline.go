// Package cmdline writes the calls of idemctl that its messages and the web UI print, so that they
// can be pasted into a shell.
package cmdline

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Flag returns a flag and its quoted value. The value may look like a flag.
func Flag(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return flag + "=" + Quote(value)
	}
	return flag + " " + Quote(value)
}

// Args returns a command with its quoted operand, which may look like a flag. flags are printed as
// they are, and may be "".
func Args(command, operand, flags string) string {
	words := []string{command, Quote(operand), flags}
	if strings.HasPrefix(operand, "-") {
		words = []string{command, flags, "--", Quote(operand)}
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// Complete replaces each command that a message of the library suggests by the result of call.
func Complete(message string, call func(command string) string) string {
	return suggestedOrQuoted().ReplaceAllStringFunc(message, func(match string) string {
		if command, suggested := strings.CutPrefix(match, "idemctl "); suggested {
			return call(command)
		}
		return match
	})
}

// suggestedOrQuoted matches a command that the library suggests, or quoted text, such as a key,
// which must not change.
var suggestedOrQuoted = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`idemctl (check|compact|purge|reset-clock|reset-journal|salvage)|"(\\.|[^"\\])*"`)
})
