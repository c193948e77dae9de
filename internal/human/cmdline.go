package human

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// This file writes the calls of idemctl that its messages and the web UI print, so that they
// can be pasted into a shell.

// ShellFlag returns a flag and its quoted value. The value may look like a flag.
func ShellFlag(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return flag + "=" + ShellQuote(value)
	}
	return flag + " " + ShellQuote(value)
}

// ShellArgs returns a command with its quoted operand, which may look like a flag. flags are printed as
// they are, and may be "".
func ShellArgs(command, operand, flags string) string {
	words := []string{command, ShellQuote(operand), flags}
	if strings.HasPrefix(operand, "-") {
		words = []string{command, flags, "--", ShellQuote(operand)}
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// CompleteCommands replaces each command that a message of the library suggests by the result of call.
func CompleteCommands(message string, call func(command string) string) string {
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
