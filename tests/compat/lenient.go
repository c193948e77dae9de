package main

import (
	_ "embed"
	"path"
	"regexp"
	"strings"

	"github.com/idembolt/idem/tests/compat/wording"
)

var (
	// forPrograms matches a line of a script whose standard output other programs read.
	forPrograms = regexp.MustCompile(`(-o|--output|--format)[ =](json|jsonl|csv|name)\b|--run-output|--value|idemctl (ls|run|each|export|token issue)\b|^exec (cat|ls|stat) `)
	forPeople   = regexp.MustCompile(` (--help|-h|-o wide)$`)

	scriptCommand = regexp.MustCompile(`^(?:\[\S+\] )*(?:! )?(\w+) ?(.*)`)
	proseClaim    = regexp.MustCompile(` '[\w.]+="[^']*\pL \pL[^']*"'`)

	assertion     = regexp.MustCompile(`\b(?:assert|require)\.(\w+)\(`)
	packageClause = regexp.MustCompile(`(?m)^package \w+`)

	//go:embed wording/wording.go
	wordingSource []byte
)

// wordingDir is where a release's tests find package wording in each module, since not all of them require the root module.
const wordingDir = "internal/wording"

// ignoreWordingInScript removes the lines of a testscript that match text for people. What remains checks exit codes,
// files, and output for programs.
func ignoreWordingInScript(script string) string {
	lines, readable, terminal := strings.Split(script, "\n"), false, false
	for i, line := range lines {
		if strings.HasPrefix(line, "-- ") {
			break // files follow
		}
		m := scriptCommand.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		ignored := false
		switch command, args := m[1], m[2]; command {
		case "env":
			if value, ok := strings.CutPrefix(args, "IDEM_FORCE_TTY="); ok {
				terminal = value != ""
			}
		case "exec", "exitcode", "wait":
			readable = forPrograms.MatchString(line) && !forPeople.MatchString(line) && !terminal
		case "stdout":
			ignored = !readable
		case "stderr":
			ignored = true
		case "cmp":
			ignored = strings.HasPrefix(args, "std") && !readable
		case "grep":
			ignored = strings.HasSuffix(args, ".html")
		case "json":
			lines[i] = proseClaim.ReplaceAllString(line, "")
		}
		if ignored {
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n")
}

// ignoreWordingInGo passes a file's testify assertions through wording.Ignored and its synctest bubbles through wording.Contained.
// It keeps its line numbers.
func ignoreWordingInGo(text, module string) string {
	edited := assertion.ReplaceAllStringFunc(text, func(call string) string {
		name := assertion.FindStringSubmatch(call)[1]
		if wording.Rules[name] == nil {
			return call
		}
		return `compatwording.Ignored("` + name + `", ` + strings.TrimSuffix(call, "(") + ")("
	})
	edited = strings.ReplaceAll(edited, "synctest.Test(t,", "compatwording.Contained(synctest.Test)(t,")
	if edited == text {
		return text
	}
	end := packageClause.FindStringIndex(edited)[1]
	return edited[:end] + `; import compatwording "` + path.Join(modulePath, module, wordingDir) + `"` + edited[end:]
}
