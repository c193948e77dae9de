package items

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// FuzzRead checks that a list loses and invents no item, however its bytes arrive.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{"a\n\n b \r\nc", "\uFEFFa\n\uFEFFb\n", "a\x00\x00b\n\x00", "a\rb", "\xff\xfea\x00", "PK\x03\x04\x00"} {
		f.Add(seed, false)
		f.Add(seed, true)
	}
	f.Fuzz(func(t *testing.T, list string, null bool) {
		collect := func(r io.Reader) (all []string, valid bool) {
			all = []string{}
			for item, err := range Read(r, null) {
				if err != nil {
					require.ErrorIs(t, err, ErrInvalid)
					return all, false
				}
				require.NotContains(t, item.Text, "\x00")
				all = append(all, item.Text)
			}
			return all, true
		}
		got, valid := collect(strings.NewReader(list))
		trickled, _ := collect(iotest.OneByteReader(strings.NewReader(list)))
		require.Equal(t, got, trickled)

		want := strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
		if !null {
			want = strings.Split(list, "\n")
			for i, line := range want {
				want[i] = strings.TrimRight(strings.TrimPrefix(line, "\uFEFF"), "\r")
			}
			want = slices.DeleteFunc(want, func(line string) bool { return strings.TrimSpace(line) == "" })
		}
		if !valid {
			want = want[:len(got)]
		}
		require.Equal(t, want, got)
	})
}

// FuzzRows checks that the rows of a table come in order, and keep their keys and values when they are saved as JSON Lines.
func FuzzRows(f *testing.F) {
	for _, seed := range []string{"id,to\n1,a\n 2 ,\"b\r\nc\"\n", "sep=;\nTitle\nTO;ID\né;1", "id\tto\n\ta\n", `{"id":1,"to":{"a": []}}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		table, _ := newTable(t, strings.HasPrefix(text, "{"), "{id}", "send", "{to}")
		previous := 0
		for row, err := range table.Rows(strings.NewReader(text)) {
			if err != nil {
				require.ErrorIs(t, err, ErrInvalid)
				return
			}
			require.Greater(t, row.Line, previous)
			previous = row.Line
			want := row.Key + ": " + row.Values[0]
			if !utf8.ValidString(want) {
				continue // JSON cannot hold it
			}
			line, err := json.Marshal(map[string]string{"id": row.Key, "to": row.Values[0]})
			require.NoError(t, err)
			got, err := commands(t, string(line), "{id}", "send", "{to}")
			require.NoError(t, err)
			require.Equal(t, []string{want}, got)
		}
	})
}
