package sheet

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestEncodings(t *testing.T) {
	t.Parallel()
	const western = "windows-1252"
	for _, c := range []struct{ name, encoding, text, keys, problem string }{
		{"Arabic", "", "سارة\nخالد\n", "سارة خالد", ""},
		{"Western", western, "M\xfcller\r\nO\x92Neil\r\n\x805\r\n", "Müller O’Neil €5", ""},
		{"Western that is also UTF-8", western, "Sch\xf6n\nCAF\xc9\x92S\n", "Schön CAFÉ’S", ""},
		{"Polish", "windows-1250", "\xa3\xf3d\x9f\n", "Łódź", ""},
		{"Japanese", "shift_jis", "\x93\x8c\x8b\x9e\n", "東京", ""},
		{"Chinese", "gb18030", "\xd1\xa7\xd0\xa3\n\x95\x32\x82\x36", "学校 𠀀", ""},
		{"UTF-8 with a mark", western, bom + "a\nMüller\n", "a Müller", ""},
		{"UTF-16LE", western, "\xff\xfeM\x00\xfc\x00", "Mü", ""},
		{"UTF-16BE", western, "\xfe\xff\x00M\x00\xfc", "Mü", ""},
		{"UTF-16 by name", "utf-16le", "M\x00\xfc\x00", "Mü", ""},
		{"the file's own U+FFFD", "", "a\ufffd\n", "a\ufffd", ""},
		{"the file's own U+FFFD after a mark", western, bom + "a\ufffd\n", "a\ufffd", ""},
		{"an unused cell that is not UTF-8", "", "Müller,\xff\n", "Müller", ""},
		{"an unused cell that is not Chinese", "gb18030", "a,\xd1\nb\n", "a b", ""},

		{"no encoding", "", "a\nM\xfcller\n", "a", "--encoding windows-1252"},
		{"not UTF-8", EncodingUTF8, "M\xfcller\n", "", "--encoding windows-1252"},
		{"UTF-16 without a mark", "", "M\x00a\x00", "", "byte order mark"},
		{"an unassigned byte", western, "M\x81ller\n", "", "not valid windows-1252 text: omit --encoding"},
		{"the wrong encoding", "gb18030", "Jos\xe9\n", "", "not valid gb18030 text: omit --encoding"},
		{"half a surrogate pair", "", "\xff\xfea\x00\x00\xd8", "", "not valid UTF-16LE"},
		{"half a UTF-16 unit", "", "\xfe\xff\x00a\x00", "", "not valid UTF-16BE"},
		{"a false mark", western, bom + "M\xfcller\n", "", "overrides --encoding"},
	} {
		t.Run(c.name, func(t *testing.T) {
			keys, err := firstCells(NewReader(iotest.OneByteReader(strings.NewReader(c.text)), c.encoding))
			require.Equal(t, c.keys, strings.Join(keys, " "))
			if c.problem == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.problem)
			}
		})
	}
}

// firstCells uses the first cell of each line, up to the first error.
func firstCells(in *Reader) (cells []string, err error) {
	for line, ok := in.Next(); ok; line, ok = in.Next() {
		cell, _, _ := strings.Cut(Content(line), ",")
		if err := in.Use(cell); err != nil {
			return cells, err
		}
		cells = append(cells, cell)
	}
	return cells, in.Err()
}

func TestOnlyAnEncodingInEffectMisreads(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"Müller": "Müller", bom + "MÃ¼ller": "", "M\xfcller": ""} {
		in := NewReader(strings.NewReader(text), "windows-1252")
		cell, _ := in.Next()
		other, ok := in.InUTF8(cell)
		require.Equal(t, want, other)
		require.Equal(t, want != "", ok)
	}
}

func TestLinesEndAcrossReads(t *testing.T) {
	t.Parallel()
	want := []string{"one\r\n", "two\r", "\r\n", "three\n", "\r", strings.Repeat("x", 10_000) + "\r\n", "last"}
	in := NewReader(iotest.OneByteReader(strings.NewReader(strings.Join(want, ""))), "")
	var got []string
	for line, ok := in.Next(); ok; line, ok = in.Next() {
		got = append(got, line)
	}
	require.Equal(t, want, got)
}
