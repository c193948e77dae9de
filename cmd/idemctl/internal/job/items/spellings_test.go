package items

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/placeholder"
)

func spellingsOf(t *testing.T, template string) (*Table, *Spellings) {
	t.Helper()
	var p placeholder.Parser
	key, err := p.Key(template)
	require.NoError(t, err)
	table := &Table{Key: key, Columns: p.Columns}
	s := table.NewSpellings()
	t.Cleanup(s.Close)
	return table, s
}

// requireAlike checks both directions: the original table may also come back after its saved copy has run. Digits that
// a has beyond the 15th never come back.
func requireAlike(t *testing.T, want bool, template string, a, b []string) {
	t.Helper()
	long := slices.ContainsFunc(a, regexp.MustCompile(`\d{16}`).MatchString)
	for i, pair := range [][2][]string{{a, b}, {b, a}} {
		if i == 1 && long {
			want = false
		}
		table, s := spellingsOf(t, template)
		require.NoError(t, s.Add(table.Key.Expand(pair[0], 0, 0)[0]))
		ids, err := s.Like(pair[1])
		require.NoError(t, err)
		require.Equal(t, want, len(ids) == 1, "%s: %q, then %q", template, pair[0], pair[1])
	}
}

func TestRespelledKeysAreFound(t *testing.T) {
	// The pairs up to "55-" were saved by soffice --headless --convert-to csv, with and without the detection of special numbers.
	data, err := os.ReadFile("testdata/respelled.json")
	require.NoError(t, err)
	var pairs [][2]string
	require.NoError(t, json.Unmarshal(data, &pairs))
	for _, pair := range pairs {
		requireAlike(t, true, "{id}", pair[:1], pair[1:])
		for _, template := range []string{"{a}-{b}", "x/{a}.{b}.pdf", "{a}{b}", "{a} {b}"} {
			requireAlike(t, true, template, []string{pair[0], "007"}, []string{pair[1], "7"})
			requireAlike(t, true, template, []string{"EU-1", pair[0]}, []string{"EU-1", pair[1]})
		}
	}
}

func TestOtherKeysAreNotRespellings(t *testing.T) {
	for _, pair := range [][2]string{
		{"001A000001abCDe", "001A000001ABcde"}, {"001e00000012345", "001E00000012345"}, {"A007", "A7"}, {"10", "1"}, {"-1", "1"},
		{"1234567890123456789", "1234567890123456788"}, {"01/02/2026", "02/01/2026"}, {"2026-01-02", "2026-02-01"},
		{"2026-01-05 10:00", "2026-01-05 10:01"}, {"1.2.3", "1.2.30"}, {"Jose", "Jos\u00e9"}, {"@Ada", "@ada"}, {"$", "%"},
		{"Sep-26", "Sep-27"}, {"INV-26", "inv-26"}, {"5 PM", "5 AM"},
		{"2026-07", "2026-08"}, {"2026-07", "2027-07"}, {"2026-07", "2026-07-02"}, {"2026-13", "2026/13"},
	} {
		requireAlike(t, false, "{id}", pair[:1], pair[1:])
	}
	requireAlike(t, false, "{a}-{b}", []string{"Ada@x.org", "aB"}, []string{"Ada@x.org", "cd"})
	requireAlike(t, false, "{a}{b}", []string{"EU", "105"}, []string{"EU", "15"})
	requireAlike(t, false, "{a}-{b}", []string{"01", "23"}, []string{"12", "3"})
}

func TestShortDatesInEitherOrder(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		alike bool
	}{
		{"25/11/26", "11/25/26", true}, {"13/01/26", "1/13/26", true}, {"25/11/26 15:04", "11/25/26 3:04 PM", true},
		{"25/11/26", "25-11-26", true}, {"25/11/26", "25.11.26", true}, {"25/11/26", "11/25/2026", true},
		{"25/11/26", "2026-11-25", true}, {"25/11/26", "46351", true}, {"25/11/26", "25/11", true},
		{"26/11/26", "11/25/26", false}, {"25/11/27", "11/25/26", false}, {"25/11/26 15:04", "11/25/26 3:04", false},
		{"01/02/26", "02/01/26", false}, {"20-11-05", "11-20-05", false}, {"31/11/26", "11/31/26", false},
	} {
		requireAlike(t, c.alike, "{day}", []string{c.a}, []string{c.b})
		requireAlike(t, c.alike, "{id}:{day}", []string{"007", c.a}, []string{"7", c.b})
	}
}

// The limit on guesses must not hide a change of separators, whichever cells are ambiguous.
func TestManyDatesChangeTheirSeparators(t *testing.T) {
	dates := []string{"01/11/26", "26/11/26", "11/27/26"}
	const cells, template = 3, "{a} {b} {c}"
	for choice := range 27 {
		for hyphens := range 1 << cells {
			var a, b []string
			for cell, rest := 0, choice; cell < cells; cell, rest = cell+1, rest/len(dates) {
				pair := []string{dates[rest%len(dates)], strings.ReplaceAll(dates[rest%len(dates)], "/", "-")}
				first := hyphens >> cell & 1
				a, b = append(a, pair[first]), append(b, pair[1-first])
			}
			requireAlike(t, true, template, a, b)
		}
	}
}

func TestSpellingsBeyondMemory(t *testing.T) {
	_, s := spellingsOf(t, "{id}")
	id := func(n int) string { return fmt.Sprint(n, "@", strings.Repeat("X", 240)) }
	const count = idLogMemory/240 + 100
	for n := range count {
		require.NoError(t, s.Add(id(n)))
	}
	require.NotNil(t, s.ids.file)
	for n := range count {
		ids, err := s.Like([]string{strings.ToLower(id(n))})
		require.NoError(t, err)
		require.Equal(t, []string{id(n)}, ids)
	}
}
