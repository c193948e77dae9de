package items

import (
	"fmt"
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

// requireAlike checks both directions: the original table may also come back after its saved copy has run.
func requireAlike(t *testing.T, want bool, template string, a, b []string) {
	t.Helper()
	for _, pair := range [][2][]string{{a, b}, {b, a}} {
		table, s := spellingsOf(t, template)
		require.NoError(t, s.Add(table.Key.Expand(pair[0], 0, 0)[0]))
		ids, err := s.Like(pair[1])
		require.NoError(t, err)
		require.Equal(t, want, len(ids) == 1, "%s: %q, then %q", template, pair[0], pair[1])
	}
}

func TestRespelledKeysAreFound(t *testing.T) {
	// Saved by soffice --headless --convert-to csv, with and without the detection of special numbers.
	libreOffice := [][2]string{
		{"00123", "123"},
		{"1001.0", "1001"},
		{"+4915112345", "4915112345"},
		{"1E5", "100000"},
		{"1E5", "1.00E+05"},
		{"12345678901234567", "1.23456789012346E+016"},
		{"1234567890123456789012", "1.23456789012346E+021"},
		{"9007199254740993", "9.00719925474099E+015"},
		{"0.50", "0.5"},
		{"1,234", "1234"},
		{"1,234.50", "1234.5"},
		{"-007", "-7"},
		{".5", "0.5"},
		{"12e3", "12000"},
		{"12e3", "1.20E+04"},
		{"1.10", "1.1"},
		{"2026-1-6", "2026-01-06"},
		{"01/07/2026", "01/07/26"},
		{"1/8/26", "01/08/26"},
		{"2026-01-10 10:30", "2026-01-10 10:30:00"},
		{"Jan 11, 2026", "01/11/26"},
		{"12-Jan-2026", "01/12/26"},
		{"10:30", "10:30:00 AM"},
		{"5%", "5.00%"},
		{"(42)", "-42"},
		{"true", "TRUE"},
		{"=\"0077\"", "0077"},
		{"1/2", "01/02/26"},
		{"0.00000000001234", "1.234E-11"},
		{"0012E45", "1.2E+046"},
		{"0012E45", "1.20E+46"},
		{"0.12345678901234567", "0.123456789012346"},
		{"1:05 PM", "01:05:00 PM"},
		{"5 PM", "05:00:00 PM"},
		{"25:30", "25:30:00"},
		{"Sep-26", "09/26/26"},
		{"55-", "-55"},
	}
	others := [][2]string{
		{"1001", "1001.0"}, {"0077", `="0077"`}, {"77", "'0077"}, {"7", "\u200b7"}, {"1.5", "1,50"}, {"1234.5", "1.234,50"}, {"12", "１２"},
		{"12345678901234567", "12345678901234500"}, {"12345678901234567", "12345678901234568"}, {"9999999999999999", "1e+16"},
		{"2026-01-05", "1/5/2026"}, {"2026-01-05", "05/01/2026"}, {"2026-01-05", "05.01.2026"}, {"2026-01-25", "25.01.26"},
		{"2026-01-05", "2026-01-05 00:00:00"}, {"2026-01-05T10:00:00Z", "1/5/26 10:00 AM"}, {"1/25/2026", "01/25/26"},
		{"2026-01-05", "46027"}, {"1/5/26", "46027"}, {"2026-01-05", "20260105"},
		{"Sep-26", "26-Sep"}, {"Sep-26", "2026-09-01"}, {"September 2026", "2026-09-01"},
		{"Jos\u00e9", "Jose\u0301"}, {"Ada@Example.com", "ada@example.com"},
	}
	for _, pair := range append(libreOffice, others...) {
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
	} {
		requireAlike(t, false, "{id}", pair[:1], pair[1:])
	}
	requireAlike(t, false, "{a}-{b}", []string{"Ada@x.org", "aB"}, []string{"Ada@x.org", "cd"})
	requireAlike(t, false, "{a}-{b}", []string{"01", "23"}, []string{"12", "3"})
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
