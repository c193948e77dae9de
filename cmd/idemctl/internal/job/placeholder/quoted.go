package placeholder

import (
	"slices"
	"strings"
)

const (
	// dataTools pass no argument to a shell or an interpreter, and have no option that names a program.
	// Any other might, as tar -I or a second ssh does, and the quotes would be gone by then.
	dataTools = fileTools + " b2sum basename bunzip2 cd chgrp cksum cmp cut cwebp date df dirname du echo false" +
		" file grep ls pdftotext pigz printf readlink realpath sha512sum sleep stat sync test tr true truncate" +
		" unlink unxz unzip zcat"
	// dataStatements begin the SQL statements in which a string is data.
	dataStatements = "begin commit copy delete insert load replace select update values with"

	// valueMark stands for a placeholder in code. No argument can contain it.
	valueMark = "\x00"
)

var (
	// simpleCode matches code that expands nothing, and quotes nothing but whole placeholders.
	simpleCode = pattern(`^(?:'\x00'|[\x00\pL\pM\d\s_@%+=:,./;&|<>()*?~!-])*$`)
	// codeOption matches an option to which its code is joined.
	codeOption  = pattern(`^(?:--\w+=|-\w*?[ce])`)
	duplication = pattern(`>&\d\b`)
	// systemCommand matches a name that cannot be the user's own script in some folder.
	systemCommand = pattern(`^(?:(?:/usr)?/s?bin/)?\w+$`)
	// dynamicSQL matches what makes one of the dataStatements run a string, which need not be its
	// argument, and a comment, which could hide a call.
	dynamicSQL = pattern(`(?i)\b(?:program\b|crosstab|dblink|eval\b|exec|query(?:\s*\(|_to_)|ts_stat)|/\*|--`)
	// sqlToken matches a placeholder or a parenthesis, and captures the word before an opening one.
	sqlToken = pattern(`([\pL\d_]*)\s*\(|[)\x00]`)
)

// quotesHold reports whether single quotes around a placeholder make its value data in a command's
// code. direct is that of codeRoles.
func quotesHold(t Template, roles []role, program string, direct bool) bool {
	var codes []string
	for i, w := range t {
		if roles[i] != plain {
			codes = append(codes, w.marked())
		}
	}
	if program == "ssh" {
		codes = []string{strings.TrimPrefix(strings.Join(codes, " "), "-- ")}
	}
	return !slices.ContainsFunc(codes, func(code string) bool {
		code = codeOption().ReplaceAllString(code, "")
		switch {
		case !simpleCode().MatchString(code):
			return true
		case isSQLClient(program):
			return !onlyDataStatements(code)
		}
		return !direct || !among(program, "flock ssh su") || !onlyDataTools(code)
	})
}

// marked returns a word with valueMark for each placeholder.
func (w word) marked() string {
	var b strings.Builder
	for _, p := range w {
		if p.kind == literal {
			b.WriteString(p.text)
		} else {
			b.WriteString(valueMark)
		}
	}
	return b.String()
}

// inQuotes reports whether piece i is directly between single quotes.
func (w word) inQuotes(i int) bool {
	return strings.HasSuffix(w[:i].marked(), "'") && strings.HasPrefix(w[i+1:].marked(), "'")
}

func onlyDataTools(code string) bool {
	separates := func(r rune) bool { return strings.ContainsRune(";&|()\n", r) }
	for command := range strings.FieldsFuncSeq(duplication().ReplaceAllString(code, ""), separates) {
		for words := strings.Fields(command); len(words) > 0; {
			program := programName(words[0])
			own, wraps := ownArguments(program, words[1:])
			if !systemCommand().MatchString(words[0]) || !wraps && !among(program, dataTools) {
				return false
			}
			if !wraps {
				break
			}
			if strings.Contains(strings.Join(words[1:1+own], ""), valueMark) { // as for env -S
				return false
			}
			words = words[1+own:]
		}
	}
	return true
}

func onlyDataStatements(code string) bool {
	for statement := range strings.SplitSeq(code, ";") {
		if words := strings.Fields(statement); len(words) > 0 && !among(strings.ToLower(words[0]), dataStatements) {
			return false
		}
	}
	return !dynamicSQL().MatchString(code) && !passesToFunction(code)
}

// passesToFunction reports whether a placeholder is an argument of a function, which might run it.
func passesToFunction(code string) bool {
	var calls []bool // for each open parenthesis
	for _, token := range sqlToken().FindAllStringSubmatch(code, -1) {
		switch name := strings.ToLower(token[1]); token[0] {
		case valueMark:
			if slices.Contains(calls, true) {
				return true
			}
		case ")":
			calls = calls[:max(0, len(calls)-1)]
		default:
			calls = append(calls, name != "" && !among(name, "and as from in or values where"))
		}
	}
	return false
}
