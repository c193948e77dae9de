package idem

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// FuzzParseKey compares ParseKey with the documented grammar, and checks that a key prints as it was written.
func FuzzParseKey(f *testing.F) {
	for _, seed := range []string{"a/b", "a:b@c/d/é", "a", "/a", "a/", "a b/c", "a/\u0085", "a/\xff", strings.Repeat("s", 128) + "/" + strings.Repeat("i", 255)} {
		f.Add(seed)
	}
	grammar := regexp.MustCompile(`^([\w.:@-]{1,128})/(\P{Cc}+)$`)
	f.Fuzz(func(t *testing.T, text string) {
		key, err := ParseKey(text)
		m := grammar.FindStringSubmatch(text)
		if m == nil || len(m[2]) > MaxIDBytes || !utf8.ValidString(text) {
			require.ErrorAs(t, err, new(*KeyError))
			return
		}
		require.NoError(t, err)
		require.Equal(t, Key{Scope: m[1], ID: m[2]}, key)
		require.Equal(t, text, key.String())
	})
}

// FuzzIDFor checks that every text has a valid id, which neither a longer text nor the text of a hashed id shares.
func FuzzIDFor(f *testing.F) {
	for _, seed := range []string{"a", "a\n\xff", "a#sha256:", strings.Repeat("é", 128)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id := IDFor(text)
		require.Equal(t, text != "", Key{Scope: "s", ID: id}.Validate() == nil)
		require.NotEqual(t, id, IDFor(text+"x"))
		require.Equal(t, id == text, IDFor(id) == id)
	})
}
