package placeholder

import (
	"slices"
	"strings"
)

const (
	// dataTools pass no operand to a shell or an interpreter. Any other program might, as a second
	// ssh does, and the quotes would be gone by then.
	dataTools = fileTools + " 7z b2sum basename bunzip2 cd chgrp cksum cmp convert curl cut cwebp date df" +
		" diff dirname du echo exiftool false ffmpeg ffprobe file grep install lp lpr ls magick mogrify" +
		" ocrmypdf pandoc pdftotext pigz printf readlink realpath sha512sum sleep sort stat sync tar test" +
		" tr true truncate unlink unxz unzip wget zcat zip"
	// dataStatements begin the SQL statements in which a string is data.
	dataStatements = "begin call commit copy delete insert load replace select update values with"

	// valueMark stands for a placeholder in code. No argument can contain it.
	valueMark = "\x00"
)

var (
	// simpleCode matches code that expands nothing, and quotes nothing but whole placeholders.
	simpleCode = pattern(`^(?:'\x00'|[\x00\pL\pM\d\s_@%+=:,./;&|<>()*?~!-])*$`)
	// codeOption matches an option to which its code is joined.
	codeOption  = pattern(`^(?:--\w+=|-\w*?[ce])`)
	duplication = pattern(`>&\d\b`)
	commandName = pattern(`^[\w./~-]+$`)
	// dynamicSQL matches what makes one of the dataStatements run a string.
	dynamicSQL = pattern(`(?i)\b(?:program\b|dblink|eval\b|exec|query(?:\s*\(|_to_))`)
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
			if !commandName().MatchString(words[0]) || !wraps && !among(program, dataTools) {
				return false
			}
			if !wraps {
				break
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
	return !dynamicSQL().MatchString(code)
}
