package doubt

import (
	"fmt"
	"strings"
	"unicode"
)

// inertInCode are the characters other than letters, marks and digits that leave code as it is.
const inertInCode = "_@%+=:./-"

// OfCode returns a doubt if a value would change the code that a program runs. A comma is inert
// only in the code of a shell. A space and parentheses are inert in a quoted value, unless it may
// be an option: some options take a command.
func OfCode(line int, value, program string, shell, quoted bool) []Doubt {
	quoted = quoted && !strings.HasPrefix(value, "-")
	cause := fmt.Sprintf("an empty value would change the code that %s runs", program)
	if value != "" {
		rest := strings.TrimLeftFunc(value, func(r rune) bool {
			return unicode.In(r, unicode.L, unicode.M, unicode.Nd) ||
				strings.ContainsRune(inertInCode, r) || shell && r == ',' ||
				quoted && strings.ContainsRune(" ()", r)
		})
		if rest == "" {
			return nil
		}
		cause = fmt.Sprintf("%.60q contains %.1q, which can change the code that %s runs", value, rest, program)
	}
	return []Doubt{{Kind: Code, Line: line, Cause: cause, Fix: "change the value"}}
}
