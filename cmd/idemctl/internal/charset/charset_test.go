package charset

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestLookup(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"UTF8": UTF8, "utf_8": UTF8, " Windows_1252 ": "windows-1252", "latin1": "windows-1252",
		"gbk": "gb18030", "GB2312": "gb18030", "x-gbk": "gb18030", "Shift_JIS": "shift_jis",
		"shift-jis": "shift_jis", "utf-16": utf16LE, "": "", "ebcdic": "",
	} {
		got, ok := Lookup(name)
		require.Equal(t, want, got, name)
		require.Equal(t, want != "", ok, name)
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"é", "\ufeffé", "\xff\xfe\xe9\x00", "\xfe\xff\x00\xe9"} {
		require.Equal(t, "é", string(Text([]byte(file))))
	}
	require.Equal(t, "\ufffd", string(Text([]byte("\xff\xfe\xfd\xff"))))
	require.Equal(t, "\xe9", string(Text([]byte("\ufeff\xe9"))))
	require.Empty(t, Text([]byte("\xff\xfe")))
	for _, binary := range []string{"\xe9", "\xff\xfea", "\xff\xfe\x00\xd8", "\xfe\xff\xdc\x00\xdc\x00", "\xfe\xff\xfd"} {
		require.Equal(t, binary, string(Text([]byte(binary))))
	}
}

func FuzzText(f *testing.F) {
	f.Add("\xff\xfea\x00")
	f.Fuzz(func(t *testing.T, text string) {
		decoded := string(Text([]byte(text)))
		require.True(t, utf8.ValidString(decoded) || decoded == text || "\ufeff"+decoded == text)
	})
}

func TestInUTF8UndoesAWrongEncoding(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string][]string{
		"windows-1252": {"Müller", "Voilà", "à", "你", "O’Neil", "Müller\u00a0", "\u00a0Müller"},
		"windows-1250": {"Kraków", "Čech Š"},
		"windows-1251": {"Москва", "ПЁТР"},
		"gb18030":      {"Müller", "订单", "学校A1"},
		"shift_jis":    {"Müller"},
	} {
		for _, key := range keys {
			misread, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(key)), name))
			require.NoError(t, err)
			other, ok := InUTF8(strings.TrimSpace(string(misread)), name)
			require.True(t, ok, "%s in %s", key, name)
			require.Equal(t, strings.TrimSpace(key), other)
		}
	}
	for cell, name := range map[string]string{
		"plain": "windows-1252", "Müller": "windows-1252", "東京": "windows-1252", "Ã¼": "", "Ã©": UTF8,
	} {
		_, ok := InUTF8(cell, name)
		require.False(t, ok, cell)
	}
}
