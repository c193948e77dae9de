package proxy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

// asSaved returns a text in each encoding and with each line ending.
func asSaved(t *testing.T, text string) []string {
	t.Helper()
	var files []string
	for _, end := range []string{"\n", "\r\n", "\r"} {
		plain := strings.ReplaceAll(text, "\n", end)
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(plain)
		require.NoError(t, err)
		files = append(files, plain, "\ufeff"+plain, wide)
	}
	return files
}

func TestSyntaxAccepted(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ text, scope string }{
		"markers":             {"%YAML 1.1\n---\nscope: a\n...\n", "a"},
		"JSON":                {"{\n\"scope\":\"a\"\n}\n", "a"},
		"folded":              {"scope: >-\n  a\n", "a"},
		"alias":               {"db: &name a\nscope: *name\n", "a"},
		"first merge wins":    {"<<: [{scope: a}, {scope: b}]\n", "a"},
		"own value wins":      {"scope: a\n<<: {scope: b}\n", "a"},
		"number as written":   {"scope: 010\n", "010"},
		"date as written":     {"scope: 2001-01-01\n", "2001-01-01"},
		"boolean as written":  {"scope: True\n", "True"},
		"tab before a value":  {"scope:\ta\n", "a"},
		"tab on a blank line": {"scope: a\n\t\ndb: b\n", "a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, file := range asSaved(t, tt.text) {
				c, err := Parse("f", strings.NewReader(file))
				require.NoError(t, err, "%q", file)
				require.Equal(t, tt.scope, c.Scope, "%q", file)
			}
		})
	}
}

func TestSyntaxErrorLines(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ text, want string }{
		"first line":            {"scope: a: b\ndb: c\n", "f:1: mapping values are not allowed"},
		"open quote":            {"scope: a\ndb: \"b\n\ndrain: 1s\n", "f:2: found unexpected end of stream"},
		"open quote and marker": {"scope: a\ndb: 'b\n\n...\n", "f:2: found unexpected document indicator"},
		"open bracket":          {"scope: a\ndb: [b\n\ndrain: 1s\n", "f:2: did not find expected ',' or ']' by line 4"},
		"open brace at the end": {"scope: a\nroutes: {\n\n\n", "f:2: did not find expected node content"},
		"brackets in a list":    {"scope: a\ndb: [b[0]]\n", "f:2: did not find expected ',' or ']': inside [ ] or { }, quote"},
		"no colon":              {"scope: a\ndrain\n\ndb: b\n", "f:2: could not find expected ':'"},
		"no name":               {"scope: a\n: b\n", "f:2: a value has no name"},
		"indentation":           {"routes:\n    /a:\n    /b:\n  /c:\n", "f:4: did not find expected key"},
		"tab":                   {"scope: a\n\n\tdb: b\n", "f:3: found a tab character"},
		"escape":                {"scope: a\ndb: \"b\n  \\q\"\n", "f:3: found unknown escape character"},
		"comment without space": {"scope: a\ndb: \"b\"#c\n", "f:2: found a comment without preceding whitespace"},
		"unknown anchor":        {"scope: a\n\ndb: *b\n", "f:3: unknown anchor 'b'"},
		"merge of a text":       {"scope: a\n<<: b\n", "f:2: map merge requires map"},
		"two merges":            {"<<: {scope: a}\n<<: {db: b}\n", `f:2: mapping key "<<" already defined at line 1`},
		"list as a name":        {"scope: a\n[b]: c\n", "f:2: cannot construct !!seq"},
		"second document":       {"scope: a\n---\n", "f:2: a second document begins here"},
		"broken second":         {"scope: a\n---\ndb: b: c\n", "f:3: mapping values are not allowed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, file := range asSaved(t, tt.text) {
				_, err := Parse("f", strings.NewReader(file))
				require.ErrorContains(t, err, tt.want, "%q", file)
			}
		})
	}
}
