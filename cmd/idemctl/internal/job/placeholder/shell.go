package placeholder

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// shellScript returns the index of SCRIPT in "sh -c SCRIPT", which may follow a wrapper such as env, or -1.
func shellScript(args []string) int {
	shell := slices.IndexFunc(args, isShell)
	inline := false
	for i := shell + 1; shell >= 0 && i < len(args); i++ {
		switch arg := args[i]; {
		case strings.HasPrefix(arg, "--"):
		case strings.HasPrefix(arg, "-"), strings.HasPrefix(arg, "+"):
			inline = inline || strings.Contains(arg, "c")
			if strings.ContainsAny(arg, "oO") { // -o pipefail
				i++
			}
		case inline:
			return i
		default:
			return -1
		}
	}
	return -1
}

func isShell(arg string) bool { return among(programName(arg), "sh ash bash dash fish ksh zsh") }

// shellWithOptions returns the words from a command's shell to its script, which may still be missing. It returns "" if there is no
// shell that has $1.
func shellWithOptions(args []string) string {
	shell, script := slices.IndexFunc(args, isShell), shellScript(append(slices.Clip(args), Default))
	if script < 0 || programName(args[shell]) == "fish" {
		return ""
	}
	var words []string
	for _, word := range args[shell:script] {
		words = append(words, render.ShellQuote(word))
	}
	return strings.Join(words, " ")
}

// advisedShell begins a hint that shows a script. It keeps the user's shell: without pipefail or -e, a failure could be recorded as
// completed.
func (p *Parser) advisedShell() string { return cmp.Or(p.shell, "sh -c") }

// expanded blanks out what a shell does not expand: single quotes, escaped characters and comments.
func expanded(script string) string {
	text := []byte(script)
	inDouble := []bool{false} // one per open parenthesis
	for i := 0; i < len(text); i++ {
		top, end := len(inDouble)-1, i
		switch c := script[i]; {
		case c == '\\':
			end = min(i+2, len(text))
		case c == '"':
			inDouble[top] = !inDouble[top]
		case c == '(' && (!inDouble[top] || script[i-1] == '$'):
			inDouble = append(inDouble, false)
		case inDouble[top]:
		case c == ')' && top > 0:
			inDouble = inDouble[:top]
		case c == '\'':
			quoted, _, _ := strings.Cut(script[i+1:], "'")
			end = min(i+len(quoted)+2, len(text))
		case c == '#' && (i == 0 || strings.ContainsAny(script[i-1:i], " \t\n;")):
			comment, _, _ := strings.Cut(script[i:], "\n")
			end = i + len(comment)
		}
		if end > i {
			copy(text[i:end], strings.Repeat(" ", end-i))
			i = end - 1
		}
	}
	return string(text)
}

// quoted reports whether braces in a script are in single quotes.
func (s spot) quoted() bool { return expanded(s.arg)[len(s.before)] != '{' }

// inScript sets InScript for a placeholder, which is given as a user types it.
func (p *Parser) inScript(typed string) {
	ifText := "choose another placeholder with -I, and use that outside the script"
	try := p.advisedShell() + afterScript + typed
	switch {
	case p.Lists == 0:
		ifText = "move the script into a file"
	case p.Only == "":
		try += ", or for text: -I @@ -- " + p.advisedShell() + " 'SCRIPT' sh @@"
	}
	p.InScript = cmp.Or(p.InScript, p.checkRemotePlaceholder(), mistake(try,
		"%s is not replaced in the script of a shell, which would run the item as code: "+
			"pass it after the script; if it is text, %s", typed, ifText))
}

var (
	parameter = pattern(`\$(?:([1-9@*])|\{#?([1-9]\d*|[@*])(:?[-+=])?)|\bfor\s+\w+\s*(?:[;\n]\s*)?do\b`)
	readsItem = pattern(`\$\{?#?0|BASH_ARGV0|IDEM_RUN_`)
	// ownParameters matches a function, "set --" or a here-document, in which $1 is not an argument of the script.
	ownParameters = pattern(`\w\s*\(\s*\)|\bfunction\s|\bset\s+(?:--|[^-+\s])|<<`)
)

// checkParameters rejects "sh -c SCRIPT {}" if the script looks for the item in $1: the first argument after a script is $0.
func (p *Parser) checkParameters(args []string, t Template) error {
	at := shellScript(args)
	if at < 0 || at+1 == len(args) || t.Fixed(at+1) || slices.ContainsFunc(args[:at], func(arg string) bool { return programName(arg) == "fish" }) {
		return nil
	}
	code := expanded(args[at])
	if p.remote { // the login shell removes the outer quotes
		code = expanded(strings.Trim(args[at], "'"))
	}
	uses, needed := parameter().FindAllStringSubmatch(code, -1), 0
	for _, use := range uses {
		if n, _ := strconv.Atoi(use[1] + use[2]); use[3] == "" && !ownParameters().MatchString(code) {
			needed = max(needed, n)
		}
	}
	given := len(t[at+2:].Expand(make([]string, max(p.Lists, len(p.Columns))), 0, 0))
	if p.Lists > 1 && slices.ContainsFunc(t[at+1], func(p piece) bool { return p.kind == allValues }) {
		given += p.Lists - 1
	}
	later := strings.Join(args[at+2:], " ")
	lost := !readsItem().MatchString(args[at]) && slices.ContainsFunc(t[at+1], func(p piece) bool { return p.isValue() && !strings.Contains(later, p.text) })
	if needed > given || lost && len(uses) > 0 {
		return cmp.Or(p.checkRemotePlaceholder(), mistake(p.advisedShell()+" 'SCRIPT' sh "+strings.Join(args[at+1:], " "),
			"the script would receive %s as $0, not as $1: put a name, such as sh, after the script", args[at+1]))
	}
	return nil
}
