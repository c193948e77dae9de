package stored

import (
	"math/big"

	"github.com/idembolt/idem"
)

// latin1Name is "Müller" in Latin-1.
const latin1Name = "M\xfcller"

// rawText is encoded as its own bytes.
type rawText struct{ text string }

func (t rawText) MarshalText() ([]byte, error) { return []byte(t.text), nil }

// invalidText returns the cases of input strings that are not UTF-8. Their records were hashed
// with U+FFFD in place of each invalid byte.
func invalidText() Cases {
	type name string
	text, wideMap := latin1Name, numbered(70, "a")
	wideMap["z"] = latin1Name
	cases := Cases{}
	for shape, value := range map[string]any{
		"string":      latin1Name,
		"named":       name(latin1Name),
		"pointer":     &text,
		"binary":      "\x00\xff\xfe\x80",
		"truncated":   "\xe5\xbc",
		"surrogate":   "\xed\xa0\x80",
		"replacement": "M\ufffdller",
		"mixed":       "\ufffd\xff\\ufffd",
		"list":        []string{"a", latin1Name},
		"field":       order{Email: latin1Name, At: leapDay()},
		"interface":   map[string]any{"names": []any{latin1Name}},
		"key":         map[string]int{latin1Name: 1, "a": 2},
		"method":      rawText{latin1Name},
		"method-key":  map[rawText]int{{latin1Name}: 1},
		"wide":        wideMap,
		"hidden":      stamped[string]{leapDay(), latin1Name},
		"with-hidden": transfer[big.Int]{latin1Name, *big.NewInt(10)},
	} {
		cases["not-utf8-"+shape] = everywhere(value)
	}
	nested := transfer[login]{"shop", login{latin1Name, "\xff"}}
	return Join(cases, Cases{
		"not-utf8-path-compared": retried(nested, idem.WithCompareFields("Amount.User")),
		"not-utf8-path-ignored":  retried(nested, idem.WithIgnoreFields("Amount.Password")),
		"not-utf8-chosen-later":  chosenLater(nested, idem.WithIgnoreFields("To")),
	})
}
