package doubt

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func kindsOf(doubts []Doubt) (kinds []Kind) {
	for _, d := range doubts {
		kinds = append(kinds, d.Kind)
	}
	return kinds
}

func TestDoubtsAboutAValue(t *testing.T) {
	for value, want := range map[string]struct{ key, cell []Kind }{
		"A1\u200b":    {key: []Kind{Invisible}},
		"\u202aA1":    {key: []Kind{Invisible}},
		"\u200b":      {key: []Kind{Invisible}},
		"A1 ":         {key: []Kind{Space}},
		"\u00a0A1":    {key: []Kind{Space}},
		"A1\u200b ":   {key: []Kind{Invisible, Space}},
		`="007"`:      {[]Kind{Formula}, []Kind{Formula}},
		"#N/A":        {[]Kind{CellError}, []Kind{CellError}},
		" #WERT!":     {[]Kind{CellError, Space}, []Kind{CellError}},
		"1E+11":       {[]Kind{Rounded}, []Kind{Rounded}},
		"4,91512E+19": {[]Kind{Rounded}, []Kind{Rounded}},
	} {
		require.Equal(t, want.key, kindsOf(OfKey(1, value)), "%q", value)
		require.Equal(t, want.cell, kindsOf(OfCell(1, value)), "%q", value)
	}
}

func TestOrdinaryValuesHaveNoDoubt(t *testing.T) {
	for _, value := range []string{
		"", "-9.00", "'71", "`4200", "#1001", "#NAME", "N/A", `="`, "=1+2", "a b", "می\u200cروم", "\u0600١",
		"1.00E+05", "9E+10", "1E+20", "5.972E+24", "1E+110", "1.5e+12", "SIZE+12", "M\xfcller",
		"🏴\U000E0067\U000E0062\U000E0077\U000E006C\U000E0073\U000E007F",
	} {
		require.Empty(t, OfKey(1, value), "%q", value)
	}
}

func TestValuesThatChangeCode(t *testing.T) {
	for _, value := range []string{"a_b@c%d+e=f:g./h-1", "Jose\u0301", "张伟", "٣"} {
		require.Empty(t, OfCode(1, value, "psql", false, false), value)
	}
	for _, value := range []string{"", "a b", "$1", "O'Neil", "~", "a*", "#", "a\n", `a\b`, "\xff", "a\u00a0", "€"} {
		require.Equal(t, []Kind{Code}, kindsOf(OfCode(1, value, "ssh", true, false)), value)
	}
	require.Empty(t, OfCode(1, "1,200", "ssh", true, false))
	require.Equal(t, []Kind{Code}, kindsOf(OfCode(1, "1,200", "psql", false, false)))
}

func TestWordsForATotal(t *testing.T) {
	for _, key := range []string{"Total", "TOTAL:", "Grand Total", "Sub-total", "合 计：", "Итого", "Total général", "Gesamtergebnis", "Общий итог"} {
		require.Equal(t, []Kind{Total}, kindsOf(OfTotal(1, key)), key)
	}
	for _, key := range []string{"", "6", "Total 5", "TotalEnergies", "total@example.com", "Summer"} {
		require.Empty(t, OfTotal(1, key), key)
	}
}

func TestReportNamesLinesAndCause(t *testing.T) {
	const fix = ": fix it, or pass --as-is shifted to accept it"
	for want, lines := range map[string][]int{
		"odd":                           {0},
		"line 3: odd":                   {3, 3},
		"line 2: odd (also line 3)":     {3, 2},
		"line 2: odd (also lines 3, 9)": {9, 2, 3},
		"line 1: odd (also lines 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20 and more)": {
			2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 1,
		},
	} {
		var r Report
		for _, line := range lines {
			r.Add(Doubt{Kind: Shifted, Line: line, Cause: "odd", Fix: "fix it"})
		}
		require.EqualError(t, r.Err(), want+fix)
	}
}

func TestAsIsAcceptsOnlyItsKinds(t *testing.T) {
	var r Report
	cmd := &cobra.Command{}
	r.AsIs.Register(cmd, "own")
	require.NoError(t, cmd.ParseFlags([]string{"--as-is", "space, own", "--as-is", "total"}))
	require.ErrorContains(t, cmd.ParseFlags([]string{"--as-is", "all"}), `"all" is unknown: use shifted`)

	r.Add(OfKey(1, "a ")...)
	r.Add(OfTotal(2, "Total")...)
	r.Add(Doubt{Kind: "own"})
	require.NoError(t, r.Err())
	r.Add(OfKey(3, "b\u200b ")...)
	require.EqualError(t, r.Err(), `line 3: the key "b\u200b " begins or ends with an invisible character: `+
		"remove it, or pass --as-is invisible to accept it")
}

func TestAdviceProtectsAKeyThatIsDone(t *testing.T) {
	var r Report
	r.Done(OfCell(1, "#N/A")...)
	require.NoError(t, r.Err())
	r.Add(OfKey(2, "b ")...)
	require.NotContains(t, r.Err().Error(), "again")
	r.Done(OfKey(3, "c ")...)
	require.ErrorContains(t, r.Err(), "white space: pass --as-is space")
	require.ErrorContains(t, r.Err(), `line 3 is done under the key "c ", and cleaning that key would run it again`)
}

func TestAsIsIsNotAdvisedIfItRepeatsWork(t *testing.T) {
	var r Report
	r.Add(OfKey(1, "a ")...)
	r.Add(Doubt{Kind: Space, Line: 2, Repeats: true})
	require.ErrorContains(t, r.Err(), "remove it (--as-is space would repeat work")
	require.NotContains(t, r.Err().Error(), "pass --as-is")
}

func TestCleanRemovesWhatIsDoubted(t *testing.T) {
	for key, want := range map[string]string{"\u200b a b \u200e": "a b", ` ="007"`: "007", `="`: `="`, "'9.00": "'9.00"} {
		require.Equal(t, want, Clean(key))
	}
}
