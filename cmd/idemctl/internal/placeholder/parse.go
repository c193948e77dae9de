package placeholder

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const afterScript = `sh -c 'COMMAND "$1"' sh `

// Error is a mistake in a template.
type Error struct {
	Text string
	Try  string // what to write instead, or ""
}

// Error implements error.
func (e *Error) Error() string { return e.Text }

func mistake(try, format string, args ...any) error {
	return &Error{Text: fmt.Sprintf(format, args...), Try: try}
}

// Parser parses the templates of one batch.
type Parser struct {
	Lists    int      // how many lists are combined; 0 for the rows of a table
	Columns  []Column // every mention of a column so far, in the order of the values that Expand takes
	Warnings []string
}

// Command parses a command. It returns the arguments with {} appended if a list's command has no placeholder.
func (p *Parser) Command(args []string) ([]string, Template, error) {
	if p.Lists == 0 {
		if err := checkSplitNames(args); err != nil {
			return nil, nil, err
		}
	}
	roles, program := rolesOf(args)
	t, used, pastedInto := make(Template, len(args)), false, false
	for i, arg := range args {
		var err error
		if t[i], err = p.word(arg, roles[i]); err != nil {
			return nil, nil, err
		}
		used = used || !t.Fixed(i)
		pastedInto = pastedInto || (roles[i] == pasted || roles[i] == source) && slices.ContainsFunc(t[i], piece.isValue)
	}
	switch {
	case !t.Fixed(0) && strings.HasSuffix(t[0][0].text, " "): // as parallel accepts it
		return nil, nil, mistake("COMMAND {} without quotes, or "+afterScript+"{}", "%q is a command line, but each uses no shell", args[0])
	case slices.Contains(args, "{=") && slices.Contains(args, "=}"):
		return nil, nil, unsupported("{= =}")
	case pastedInto:
		p.warn("%s runs the item as part of its code, so quotes and other special characters in it take effect: use only trusted items", program)
	case used:
	case p.Lists == 0:
		return nil, nil, mistake("COMMAND {name}, or "+afterScript+"{name}", "no argument of the command is a column")
	case slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "{}") }), shellScript(append(slices.Clip(args), "{}")) == len(args):
		return nil, nil, mistake(afterScript+"{}", "the shell would run the item as code: pass {} after the script")
	default:
		return p.Command(append(slices.Clip(args), "{}"))
	}
	return args, t, cmp.Or(p.checkParameters(args, t), p.checkOperators(args, roles, t))
}

// Paths parses file names, which must not depend on the order of the items.
func (p *Parser) Paths(paths []string) (Template, error) {
	t := make(Template, len(paths))
	for i, path := range paths {
		var err error
		if t[i], err = p.word(path, plain); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(t[i], func(p piece) bool { return p.kind == jobNumber || p.kind == jobSlot }) {
			return nil, mistake("", "%q depends on the order of the items: {#} and {%%} can be used only in the command", path)
		}
	}
	return t, nil
}

func (p piece) isValue() bool { return p.kind == allValues || p.kind == oneValue }

func (p *Parser) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// braces matches parallel's Perl expressions, and innermost pairs of braces.
var braces = pattern(`\{-?\d*=(?:[^{}]|\{[^{}]+\})*?=\}|\{[^{}]*\}`)

func (p *Parser) word(arg string, r role) (word, error) {
	if !strings.Contains(arg, "{") {
		return word{{text: arg}}, nil
	}
	var w word
	done := 0
	for _, at := range braces().FindAllStringIndex(arg, -1) {
		s := spot{arg: arg, before: arg[:at[0]], name: arg[at[0]+1 : at[1]-1], after: arg[at[1]:], role: r}
		found, err := p.piece(s)
		if err != nil {
			return nil, err
		}
		if found.kind != literal {
			found.text = s.text()
			w, done = append(w, piece{text: arg[done:at[0]]}, found), at[1]
		}
	}
	return append(w, piece{text: arg[done:]}), nil
}

// piece decides what a pair of braces means. The zero piece leaves it as it is.
func (p *Parser) piece(s spot) (found piece, err error) {
	name, modifier := CutModifier(s.name)
	position, notNumber := strconv.Atoi(name)
	switch {
	case s.name == "" && p.Lists > 0 && s.role != script: // wherever it is, as in xargs
		return piece{kind: allValues}, nil
	case s.name == "#":
		found.kind = jobNumber
	case s.name == "%":
		found.kind = jobSlot
	case name == "":
		found = piece{kind: allValues, modifier: modifier}
	case s.isUnsupported():
		return piece{}, unsupported(s.text())
	case p.Lists == 0:
		return p.column(s), nil
	case notNumber != nil, position == 0, modifier == "" && !s.isPosition(position, p.Lists):
		return piece{}, nil
	case position < 0:
		found = piece{kind: oneValue, index: p.Lists + position, modifier: modifier}
	default:
		found = piece{kind: oneValue, index: position - 1, modifier: modifier}
	}
	switch {
	case s.isCode():
		return piece{}, nil
	case s.role == script:
		return piece{}, p.inScript(s)
	case found.kind == oneValue && (found.index < 0 || found.index >= p.Lists):
		return piece{}, mistake("one --file for each list, or --format csv and the names of the columns", "there is no list for %s", s.text())
	case found.kind == allValues && p.Lists == 0 && (s.role == source || strings.Contains(s.arg, `"`)): // an empty object
		return piece{}, nil
	case found.kind == allValues && p.Lists == 0:
		return piece{}, mistake("{name"+modifier+"}", "%s does not specify a column", s.text())
	}
	return found, nil
}

func unsupported(text string) error {
	return mistake(`a shell's own expansions, as in sh -c 'COMMAND "${1%.tar.gz}"' sh {}`,
		"the placeholder %s is not supported: use {}, {.}, {/}, {//}, {/.}, {#} or {%%}", text)
}

// pattern compiles an expression when it is first used, which keeps that out of every command's start.
func pattern(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
