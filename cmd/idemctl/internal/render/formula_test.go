package render

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormulasStayText(t *testing.T) {
	t.Parallel()
	for prefix, texts := range map[string][]string{
		"'": {"=1+1", "@SUM(A1)", "+1", "-1+1", "-1/2", "-t/a b", " =1", `"=1+1"`, "'=1"},
		"":  {"", "-", "-12", "-1.5", "-1h2m0.5s", "a=1", "'a'"},
	} {
		for _, text := range texts {
			rows, err := csv.NewReader(strings.NewReader(list(t, Options{Format: FormatCSV}, file{Path: text}))).ReadAll()
			require.NoError(t, err)
			require.Equal(t, prefix+text, rows[1][0])
			field, _, _ := strings.Cut(list(t, Options{}, file{Path: text}), "\t")
			require.Equal(t, text, field, "scripts cut keys from piped tables")
			require.Equal(t, text+"\n", list(t, Options{Format: FormatName}, file{Path: text}))
		}
	}
}

func TestFormulasStayTextAtOtherSeparators(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"note;=1+1;": "note;'=1+1;", "a\t@b": "a\t'@b", "a\r+1": "a\r'+1", "a\n-1": "a\n'-1",
		`a; "=1`: `a;' "=1`, "a;'=1": "a;''=1", "a;;\t=1;=2": "a;;\t'=1;'=2", "\t=1": "'\t'=1",
		"-1;b": "'-1;b", "a;b=1": "a;b=1", "a,=1": "a,=1",
	} {
		rows, err := csv.NewReader(strings.NewReader(list(t, Options{Format: FormatCSV}, file{Path: text}))).ReadAll()
		require.NoError(t, err)
		require.Equal(t, want, rows[1][0])
	}
}
