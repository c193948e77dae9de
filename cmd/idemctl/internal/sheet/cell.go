package sheet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/idembolt/idem/internal/input/fields"
)

var scientific = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\d([.,]\d+)?[Ee]\+\d+$`) })

// Normalize drops case, spacing and punctuation from the name of a column.
func Normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// IsNull reports whether a cell is how databases write NULL in CSV.
func IsNull(cell string) bool { return cell == "NULL" || cell == `\N` }

// CheckDigits rejects a key that has lost digits, such as 1.23E+17.
func CheckDigits(key string) error {
	if strings.Contains(key, "+") && scientific().MatchString(key) {
		return fmt.Errorf("the key %.60q was rounded by a spreadsheet: export the column as text", key)
	}
	return nil
}

// Object returns the fields of a line of JSON Lines.
func Object(line string) (map[string]json.RawMessage, error) {
	if err := CheckText(line); err != nil {
		return nil, err
	}
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(Content(line)), &object) != nil {
		return nil, cmp.Or(fields.CheckJSONDepth([]byte(line)), errors.New("expected one JSON object per line"))
	}
	return object, nil
}

// Text returns the text of a field: a string decoded, null as "", and any other value as it is written.
func Text(field json.RawMessage) (text string, nested bool) {
	if field[0] == '"' && !slices.Contains(field, '\\') {
		return string(field[1 : len(field)-1]), false
	}
	if field[0] != '"' && field[0] != 'n' || json.Unmarshal(field, &text) != nil {
		return string(field), field[0] == '{' || field[0] == '['
	}
	return text, false
}

// CheckNotArray rejects a file that begins with the given line and is one JSON array.
func CheckNotArray(line string) error {
	if line = strings.TrimSpace(Content(line)); line == "[" || strings.HasPrefix(line, "[{") || strings.HasPrefix(line, `["`) {
		return errors.New("this is a JSON array: convert it with jq -rc '.[]'")
	}
	return nil
}
