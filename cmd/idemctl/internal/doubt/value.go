package doubt

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// cellErrors are what Excel, LibreOffice and Google Sheets save for a formula that has failed.
var cellErrors = slices.Concat(
	strings.Fields("#N/A #REF! #VALUE! #DIV/0! #NAME? #NUM! #NULL! #SPILL! #CALC! #ERROR!"),
	strings.Fields("#NV #BEZUG! #WERT! #ZAHL!"),                      // German
	strings.Fields("#VALEUR! #NOM? #NOMBRE!"),                        // French
	strings.Fields("#N/D #¡REF! #¡VALOR! #¡DIV/0! #¿NOMBRE? #¡NUM!"), // Spanish
	strings.Fields("#VALOR! #NOME? #NÚM! #RIF! #VALORE!"),            // Portuguese and Italian
	strings.Fields("#N/B #VERW! #WAARDE! #DEEL/0! #NAAM?"),           // Dutch
	strings.Fields("#Н/Д #ССЫЛКА! #ЗНАЧ! #ДЕЛ/0! #ИМЯ?"),             // Russian
)

// longNumber matches how spreadsheets show 12 to 20 digits, the length of phone, card and account
// numbers. Smaller and larger powers are more likely measurements.
var longNumber = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[+-]?\d+([.,]\d+)?E\+0?1[1-9]$`)
})

// OfKey returns the doubts about a key, or about one of its cells. They include those of OfCell.
func OfKey(line int, key string) []Doubt {
	core := AsIs(nil).Trim(key)
	doubts := OfCell(line, core)
	if len(core) < len(key) {
		before, after, _ := strings.Cut(key, core)
		around := func(kind Kind, is func(rune) bool, what string) {
			if strings.ContainsFunc(before+after, is) {
				cause := fmt.Sprintf("the key %.60q begins or ends with %s", key, what)
				doubts = append(doubts, Doubt{Kind: kind, Line: line, Cause: cause, Fix: "remove it"})
			}
		}
		around(Invisible, isInvisible, "an invisible character")
		around(Space, unicode.IsSpace, "white space")
	}
	for i := range doubts {
		doubts[i].Key = key
	}
	return doubts
}

// Clean returns a key without the white space, the invisible characters and the formula around it.
func Clean(key string) string { return AsIs(nil).Clean(key) }

// Clean is like the function Clean, but keeps the accepted kinds.
func (a AsIs) Clean(key string) string {
	key = a.Trim(key)
	if isFormula(key) && !a.Has(Formula) {
		return a.Trim(key[len(`="`) : len(key)-1])
	}
	return key
}

// Trim removes the white space and the invisible characters around a key, unless they are accepted.
func (a AsIs) Trim(key string) string {
	return strings.TrimFunc(key, func(r rune) bool {
		return unicode.IsSpace(r) && !a.Has(Space) || isInvisible(r) && !a.Has(Invisible)
	})
}

func isFormula(text string) bool {
	rest, found := strings.CutPrefix(text, `="`)
	return found && strings.HasSuffix(rest, `"`)
}

// isInvisible reports whether r is a format character that leaves no trace in the text.
func isInvisible(r rune) bool {
	const firstTag = 0xE0000 // tags spell the emoji of flags such as that of Wales
	return r > unicode.MaxASCII && r < firstTag && unicode.Is(unicode.Cf, r) &&
		!unicode.Is(unicode.Prepended_Concatenation_Mark, r)
}

// OfCell returns the doubts about a value that is used.
func OfCell(line int, cell string) []Doubt {
	found := func(kind Kind, what, fix string) []Doubt {
		return []Doubt{{Kind: kind, Line: line, Cause: fmt.Sprintf("%.60q %s", cell, what), Fix: fix}}
	}
	switch text := strings.TrimSpace(cell); {
	case isFormula(text):
		return found(Formula, "is a spreadsheet's formula", `remove the ="…" around the value`)
	case strings.HasPrefix(text, "#") && slices.Contains(cellErrors, text):
		return found(CellError, "is a spreadsheet's error", "fill in the value")
	case strings.Contains(text, "E+") && longNumber().MatchString(text):
		return found(Rounded, "looks like a long number that a spreadsheet has rounded",
			"export the column as text")
	}
	return nil
}

// OfEncoding returns the doubt about a new key whose bytes in the encoding spell a stored key in
// UTF-8.
func OfEncoding(line int, key, stored, encoding string) Doubt {
	return Doubt{
		Kind: Encoding, Line: line, Repeats: true,
		Cause: fmt.Sprintf("the key %.60q is new, but in UTF-8 it is the stored key %.60q", key, stored),
		Fix:   "omit --encoding " + encoding + " if the file is UTF-8",
	}
}
