// Package printed finds the calls of idemctl in its messages, so that a test can follow advice as
// a user would.
package printed

import (
	"regexp"
	"slices"
	"strings"
)

const (
	// wordPattern is one word of a shell, with its quotes.
	wordPattern = `(?:\$'(?:\\.|[^'\\\n])*'|'[^'\n]*'|\\.|[^\s'"\\();` + "`" + `])+`
	// programPattern is the program with the flags that name its store.
	programPattern = `\bidemctl(?:-cluster)?(?: --(?:db|addr|token-file)[ =]` + wordPattern + `)*`
)

var (
	word    = regexp.MustCompile(wordPattern)
	program = regexp.MustCompile(programPattern + " ")
	words   = regexp.MustCompile(`^` + wordPattern + `(?: ` + wordPattern + `)*`)
)

// Calls returns the calls in text whose arguments, after the flags that name the store, begin with
// a match of the regular expression command. A call ends with its line or at punctuation.
func Calls(text, command string) []string {
	wanted := regexp.MustCompile(`^(?:` + command + `)(?: |$)`)
	var calls []string
	for _, at := range program.FindAllStringIndex(text, -1) {
		args := arguments(text[at[1]:])
		if wanted.MatchString(args) {
			calls = append(calls, text[at[0]:at[1]]+args)
		}
	}
	return calls
}

// arguments returns the words with which text begins, up to the end of their clause.
func arguments(text string) string {
	args := words.FindString(text)
	for _, at := range word.FindAllStringIndex(args, -1) {
		last := at[1] - 1
		if strings.Contains(",.:", args[last:at[1]]) {
			return args[:last]
		}
	}
	return args
}

// T is the part of testing.T and of a script that reports a failure.
type T interface {
	Fatalf(format string, args ...any)
}

// Call returns the first of Calls as a line for bash, after the edits that a user would make. An
// edit NAME=VALUE replaces the word NAME, and one that begins with a dash is added to the flags.
// Edits are not quoted.
func Call(t T, text, command string, edits ...string) string {
	calls := Calls(text, command)
	if len(calls) == 0 {
		t.Fatalf("no call of %q in:\n%s", command, text)
	}
	call := word.FindAllString(calls[0], -1)
	for _, edit := range edits {
		if strings.HasPrefix(edit, "-") {
			endOfFlags := slices.Index(call, "--")
			if endOfFlags < 0 {
				endOfFlags = len(call)
			}
			call = slices.Insert(call, endOfFlags, edit)
			continue
		}
		name, value, _ := strings.Cut(edit, "=")
		placeholder := slices.Index(call, name)
		if placeholder < 0 {
			t.Fatalf("no %s in: %s", name, calls[0])
		}
		call[placeholder] = value
	}
	return strings.Join(call, " ")
}
