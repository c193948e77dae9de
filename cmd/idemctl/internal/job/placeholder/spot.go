package placeholder

import "strings"

// spot is a pair of braces in an argument.
type spot struct {
	arg                 string
	before, name, after string
	role                role
}

func (s spot) text() string { return "{" + s.name + "}" }

// follows reports whether one of the characters precedes the braces.
func (s spot) follows(chars string) bool {
	return s.before != "" && strings.Contains(chars, s.before[len(s.before)-1:])
}

func (s spot) doubled() bool { return s.follows("{") && strings.HasPrefix(s.after, "}") }

const (
	perlStart = `(?:^|^-[0-9a-z]*[eE]|[^\w/.$-])`
	perlPart  = `\{(?:[^{}]|\{[^{}]*\})*\}`
)

var (
	// perlOperator matches what precedes a part of s{a}{b} or m{a}; spacedOperator also that of s {a} {b}.
	perlOperator   = pattern(perlStart + `(?:m|q[qrwx]?|(?:s|tr|y)(?:` + perlPart + `)?)$`)
	spacedOperator = pattern(perlStart + `(?:m|q[qrwx]?|(?:s|tr|y)(?:\s*` + perlPart + `)?)\s*$`)
	// substitution matches an argument that contains s{a}{b}.
	substitution = pattern(perlStart + `(?:s|tr|y)(` + perlPart + `)(` + perlPart + `)`)
	supported    = pattern(`^\{(?:#|%|-?\d*(?:\.|/|//|/\.)?)\}$`)
	// nestedRunner matches code that starts a program with placeholders of its own.
	nestedRunner = pattern(`(?:^|[\s|;&(])(?:` + strings.ReplaceAll(runners, " ", "|") + `)\s`)
)

// isCode reports whether the braces belong to another language, although they enclose the name of a placeholder.
func (s spot) isCode() bool {
	switch {
	case s.role == foreign, s.doubled(), s.follows("$"):
		return true
	case s.role == source:
		return spacedOperator().MatchString(s.before)
	case s.role != plain:
		return perlOperator().MatchString(s.before) || nestedRunner().MatchString(s.before)
	case !perlOperator().MatchString(s.before):
		return false
	}
	// In an argument of an unknown program, s{#}.txt and s{#}{/} are file names.
	parts := substitution().FindStringSubmatch(s.arg)
	return parts != nil && (parts[2] == "{}" || !supported().MatchString(parts[1]) || !supported().MatchString(parts[2]))
}

var (
	perlExpression = pattern(`(?s)^-?\d*=.*=$`)
	// extension matches the placeholders of parallel --plus and of rush that do not resemble a format or a glob.
	extension = pattern(`^\d*(?:\+/|\+\.{1,3}|/?\.{2,3}|##|0[#%]|%?:|%\.|(?:%%?|\^)[._-][\w.]+|:-[\w./]+|##?[\w.-]*[/_]|/[/#%]?[\w.-]+/[\w.-]*)$`)
)

// isUnsupported reports whether the braces are a placeholder that only other programs expand.
func (s spot) isUnsupported() bool {
	if s.role == source || s.role == script && s.quoted() {
		return false
	}
	inPath := s.before == "" || s.role != search && s.follows("/") || (s.role == pasted || s.role == script) && s.follows(` "`) ||
		s.role == plain && (strings.Contains(s.name, "+") || !strings.ContainsAny(s.arg, ` "'(=`))
	return (perlExpression().MatchString(s.name) || inPath && extension().MatchString(s.name)) && !s.isCode()
}

var (
	repeatable   = pattern(`(?:[\])]|\\[dDsSwW\W])$`)
	regexpOrForm = pattern(`[\[^$]|\\[dsw]|\{0[}:!]`)
)

// isPosition reports whether {n} is meant as the item of a list. It may also be a count in a regular expression, a field in a
// format string, or an entry in git's reflog.
func (s spot) isPosition(n, lists int) bool {
	startsWord := s.before == "" || s.follows("/") || (s.role == pasted || s.role == script) && s.follows(` "'`)
	switch exists := -lists <= n && n <= lists; {
	case repeatable().MatchString(s.before):
		return false
	case exists && lists > 1:
		return s.role != script || startsWord
	case s.role == source, regexpOrForm().MatchString(s.arg) && (s.role != script || strings.Contains(s.arg, "{0")):
		return false
	case exists:
		return startsWord || s.role == plain && !s.follows("@")
	}
	return s.before == "" || s.role == plain && (startsWord || strings.Contains(s.before, "{1}"))
}
