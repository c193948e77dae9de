package token

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzParse checks that whatever is read has the form of a token and reads as itself.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"", strings.Repeat("aO-Il ", 10), "3D" + strings.Repeat("%2561", 40), strings.Repeat("Ab_–", 8), "&#x61;=\r\n=61"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		value, ok := parse(text)
		if !ok {
			require.Empty(t, value)
			return
		}
		require.Regexp(t, `^([0-9a-hjkmnp-tv-z]{40}|[\w-]{32})$`, value)
		again, _ := parse(value)
		require.Equal(t, value, again)
	})
}

// FuzzMangledToken checks that a token survives any mixture of what mail, links and keyboards do to its characters.
func FuzzMangledToken(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
	f.Fuzz(func(t *testing.T, choices []byte) {
		random := sha256.Sum256(choices)
		issued := base32Text.EncodeToString(random[:randomBytes])
		chars := strings.Split(issued, "")
		for i := range min(len(choices), len(chars)) {
			c := rune(issued[i])
			forms := []string{strings.ToUpper(chars[i]), string(c + '！' - '!')}
			for _, format := range []string{"%c", "%c ", "%c-", "%c=\r\n", "=%X", "%%%x", "%%25%X", "&#%d;", "&amp;#x%x;"} {
				forms = append(forms, fmt.Sprintf(format, c))
			}
			chars[i] = forms[int(choices[i])%len(forms)]
		}
		value, _ := parse(strings.Join(chars, ""))
		require.Equal(t, issued, value, "%q", chars)
	})
}
