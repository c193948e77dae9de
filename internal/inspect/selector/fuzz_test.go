package selector

import (
	"net/url"
	"path"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// FuzzSelector checks that a selected record satisfies the dates, and that no shortcut loses it: the narrowed query, the test of its
// scope, and the form that a service receives.
func FuzzSelector(f *testing.F) {
	for _, seed := range []string{
		"", "scope=pay&prefix=pay/a", "scope=p*y&match=*/[a-c]", "prefix=p&id=a", "kind=run,each&state=Completed,failed", "error=out&contains=a",
		"older_than=1h&since=2026-01-01&expires_within=7d", "match=[", "since=0s", "failing_for=1h", "failing_for=0s",
		"older_than=0001-01-01", "expires_within=0001-01-01", // the zero time is a date like any other
	} {
		f.Add(seed, "pay/a")
	}
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, query, keyText string) {
		form, _ := url.ParseQuery(query) // a server also keeps the valid parameters
		s, err := Parse(form)
		if err != nil {
			require.Regexp(t, `^(scope|prefix|match|id|state|older_than|since|expires_within|failing_for|error|contains)\b`, err.Error())
			return
		}
		m := s.At(now, 0)
		sent, err := Parse(m.Form())
		require.NoError(t, err)
		key, err := idem.ParseKey(keyText)
		if err != nil {
			return
		}
		rec := &idem.Record{Key: key, Kind: "run", Error: "timeout", CreatedAt: now.Add(-2 * time.Hour), UpdatedAt: now, ExpiresAt: now.Add(time.Hour)}
		selects := func(m *Matcher) bool {
			selected, err := m.Selects(t.Context(), nil, rec, "completed")
			require.NoError(t, err)
			return selected
		}
		if !selects(m) {
			return
		}
		require.False(t, rec.UpdatedAt.After(s.OlderThan.Ago(now)), "older_than")
		require.False(t, rec.UpdatedAt.Before(s.Since.Ago(now)), "since")
		require.False(t, !s.ExpiresWithin.IsZero() && rec.ExpiresAt.After(s.ExpiresWithin.Ahead(now)), "expires_within")
		require.True(t, strings.HasPrefix(keyText, m.Narrow(idem.Query{}).Prefix), "Narrow")
		require.True(t, s.CoversScope(key.Scope), "CoversScope")
		require.True(t, selects(sent.At(now, 0)), "Form")
	})
}

// FuzzGlob checks the patterns that can be made of a key, and that a slash is an ordinary character: path.Match must agree when
// another character takes its place.
func FuzzGlob(f *testing.F) {
	f.Add("s/*", "a/b")
	f.Add(`s?[^a-c]\*`, "d*")
	f.Add(`*[\]a]*b`, "]bb")
	f.Add("*", "é年")
	f.Add("*[^ -~]*", "a")
	f.Add("*[", "[")
	f.Add("s[.-9]a", "a")
	f.Add("s[+-/]a", "a")
	f.Add("s/[/-9]", "#")
	f.Add("s\x01a", "a")
	quote := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace
	f.Fuzz(func(t *testing.T, pattern, id string) {
		key := "s/" + id
		if _, err := idem.ParseKey(key); err != nil {
			return
		}
		require.True(t, matchGlob(quote(key), key))
		require.False(t, matchGlob(quote(key)+"?", key))
		require.True(t, matchGlob("*"+quote(id), key))
		require.True(t, matchGlob(strings.Repeat("?", utf8.RuneCountInString(key)), key))
		// 0 follows the slash, so it lies in the same ranges. The * of path.Match can end inside a character of several bytes.
		if !strings.Contains(pattern+key, "0") && utf8.RuneCountInString(key) == len(key) {
			want, _ := path.Match(strings.ReplaceAll(pattern, "/", "0"), strings.ReplaceAll(key, "/", "0"))
			require.Equal(t, want, matchGlob(pattern, key))
		}
	})
}
