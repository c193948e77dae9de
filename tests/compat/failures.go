package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/idembolt/idem/tests/compat/wording"
)

// logMark begins the lines that a released test only logs, which go test prints exactly like its failures.
const logMark = "(log) "

var (
	logCall  = regexp.MustCompile(`\b(t|tb|rt)\.Log\(`)
	logfCall = regexp.MustCompile(`\b(t|tb|rt)\.Logf\(`)

	// scriptFailure matches a failed line of a testscript.
	scriptFailure = regexp.MustCompile(`(?m)^\s*FAIL: \S+\.txtar(:\d+): (.*)$`)
	// message matches what one call of t.Error, t.Fatal or t.Log prints.
	message = regexp.MustCompile(`(?m)^    (\S+\.go:\d+): (.*(?:\n        .*)*)`)
	// assertionError matches, in testify's message, the innermost line of a test in the trace, and what is wrong.
	assertionError = regexp.MustCompile(`(?s)(\w+_test\.go:\d+)\s.*?\tError: +\t(.*?)(?:\sDiff:|\tTest: |$)`)
	exampleFailure = regexp.MustCompile(`(?s)\ngot:\n(.*)\nwant( \(unordered\))?:\n(.*)`)
)

// markLogs puts logMark before what a file's tests log.
func markLogs(text string) string {
	return logfCall.ReplaceAllString(logCall.ReplaceAllString(text, `$0"`+logMark+`", `), `$0"`+logMark+`"+`)
}

// failures returns a difference for each failed assertion, or line of a script, in the output of a test.
func failures(test, output string) (found []difference) {
	for _, m := range scriptFailure.FindAllStringSubmatch(output, -1) {
		found = append(found, difference{name: test + m[1], failure: m[2]})
	}
	if found != nil {
		return found
	}
	if got, want, isExample := exampleOutput(output); isExample {
		return []difference{{test, "prints " + unexpectedLines(got, want), output}}
	}
	for _, m := range message.FindAllStringSubmatch(output, -1) {
		place, text := m[1], m[2]
		if strings.HasPrefix(text, logMark) {
			continue
		}
		if assertion := assertionError.FindStringSubmatch(text); assertion != nil {
			place, text = assertion[1], assertion[2]
		}
		found = append(found, difference{test, place + ": " + oneLine(text), m[0]})
	}
	return found
}

// exampleOutput returns what a failed Example printed and what it should have printed.
func exampleOutput(output string) (got, want string, found bool) {
	m := exampleFailure.FindStringSubmatch(output)
	if m == nil {
		return "", "", false
	}
	got, want = strings.TrimSpace(m[1]), strings.TrimSpace(m[3])
	if unordered := m[2] != ""; unordered {
		return sortedLines(got), sortedLines(want), true
	}
	return got, want, true
}

func sortedLines(text string) string {
	return strings.Join(slices.Sorted(strings.SplitSeq(text, "\n")), "\n")
}

// reworded reports whether the output of a failed Example differs only in its wording.
func reworded(output string) bool {
	got, want, found := exampleOutput(output)
	return found && wording.Same(want, got)
}

// unexpectedLines joins the lines of got that are not a rewording of the same line of want.
func unexpectedLines(got, want string) string {
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	var unexpected []string
	for i, line := range gotLines {
		if i >= len(wantLines) || !wording.Same(wantLines[i], line) {
			unexpected = append(unexpected, line)
		}
	}
	missing := max(0, len(wantLines)-len(gotLines))
	return strings.Join(append(unexpected, slices.Repeat([]string{"(no line)"}, missing)...), " / ")
}
