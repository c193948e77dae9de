package archive_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
)

func TestResaved(t *testing.T) {
	t.Parallel()
	whole := export(t, records(t)[:2])
	want, err := archive.Read(strings.NewReader(whole), nil)
	require.NoError(t, err)
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+whole)))
	require.NoError(t, err)
	for name, text := range map[string]string{
		"CRLF": strings.ReplaceAll(whole, "\n", "\r\n"), "CR": strings.ReplaceAll(whole, "\n", "\r"), "BOM": "\ufeff" + whole,
		"blank lines": "\n" + strings.ReplaceAll(whole, "\n", " \n\n"), "no final newline": strings.TrimSpace(whole), "UTF-16": string(wide),
	} {
		got, err := archive.Read(iotest.OneByteReader(strings.NewReader(text)), nil)
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
	}
}

// FuzzRead checks that accepting edits changes nothing for an intact export.
func FuzzRead(f *testing.F) {
	f.Add(export(f, records(f)[:1]))
	f.Add(`{"idem_export":2,"lost":"AQMAAAAAAA=="}` + "\r" + `{"entry":{"bucket":"YQ==","key":"YQ=="},"crc32":1}` + "\n" + `{"end":true}`)
	f.Fuzz(func(t *testing.T, text string) {
		lenient, lenientErr := archive.Visitor{Edited: true}.Read(strings.NewReader(text))
		if strict, err := archive.Read(strings.NewReader(text), nil); err == nil {
			require.NoError(t, lenientErr)
			require.Equal(t, strict, lenient)
		}
	})
}
