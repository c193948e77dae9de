package sheet

import (
	"cmp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestEncodingGuess pins how much GB18030 the check catches: 80% of the 930 GB2312 characters that
// are valid UTF-8, and of the common ones, 73% alone and 96% in pairs. It does not catch rarer
// characters that read as UTF-8 characters of three or four bytes.
func TestEncodingGuess(t *testing.T) {
	needs.Time(t)
	inGB18030 := func(words string) []string {
		encoded, err := simplifiedchinese.GB18030.NewEncoder().String(words)
		require.NoError(t, err)
		require.True(t, utf8.ValidString(encoded), words)
		return strings.Split(encoded, " ")
	}
	// The GB2312 characters that are valid UTF-8. The first level, which ends with row 0xD7, has the common ones.
	singles := func(lastRow byte) (cells []string) {
		for row := byte(0xC2); row <= lastRow; row++ {
			for column := byte(0xA1); column <= 0xBF; column++ {
				cells = append(cells, string([]byte{row, column}))
			}
		}
		return cells
	}
	pairs := func(characters []string) (cells []string) {
		for _, a := range characters {
			for _, b := range characters {
				cells = append(cells, a+b)
			}
		}
		return cells
	}
	for _, c := range []struct {
		name   string
		cells  []string
		caught int
	}{
		{"symbols", strings.Fields("£12.50 £ ¥ €5 25°C 25°С m² © ½ ± ±½° × ÷ µg μg 10kΩ § §§ nº 1ª"), 0},
		{"punctuation", []string{"«»", "«à»", "«да»", "¿¡", "¿Qué?", "1\u00a0000\u00a0£", "«\u00a0é\u00a0»", "col·legi"}, 0},
		{"Latin", strings.Fields("à é è å ø í ő și Müller créée þú żółć Þórður kıyı çığ šī ŵ Hương Franc\u0327ois"), 0},
		{"Greek", strings.Fields("ή ο και ναι Ελλάδα Σοφία"), 0},
		{"Cyrillic", strings.Fields("и да нет Семен мкФ ґанок Ђорђе да/ναι/sì"), 0},
		{"Chinese in UTF-8", strings.Fields("学校 茅台 订单 王伟 马克·吐温"), 0},
		{"GB18030", inGB18030("学校 茅台 学 钱 郑伟 谢伟 毛伟 叶萍 小说 系统 图片 A站"), 12},
		{"GB18030 that reads as European text", inGB18030("毛 魏 谢谢 陆伟 3楼"), 0},
		{"every character", singles(0xDF), 746},
		{"every common character", singles(0xD7), 498},
		{"every pair of common characters", pairs(singles(0xD7)), 444230},
	} {
		t.Run(c.name, func(t *testing.T) {
			var caught []string
			for _, cell := range c.cells {
				var in Reader // at the first row of a pipe, where no other row helps
				in.number = 1
				line, err := in.charset.decode(cell, in.number)
				require.NoError(t, err)
				require.NoError(t, in.Use(line))
				if err := in.CheckEncoding(); err != nil {
					require.ErrorIs(t, err, ErrMaybeGB18030)
					caught = append(caught, cell)
				}
			}
			count := len(caught)
			t.Logf("caught %d of %d", count, len(c.cells))
			require.Equal(t, c.caught, count, "the first are %q", caught[:min(count, 12)])
		})
	}
}

func TestWindows1252(t *testing.T) {
	const western = EncodingWindows1252
	for _, c := range []struct{ name, encoding, text, keys, problem string }{
		{"letters and punctuation", western, "M\xfcller\r\nO\x92Neil\r\n\x805\r\n", "Müller O’Neil €5", ""},
		{"UTF-8 with a mark", western, bom + "a\nMüller\n", "a Müller", ""},
		{"UTF-16LE", western, "\xff\xfeM\x00\xfc\x00", "Mü", ""},
		{"UTF-16BE", western, "\xfe\xff\x00M\x00\xfc", "Mü", ""},
		{"UTF-16 without a mark", western, "M\x00\xfc\x00", "", "byte order mark"},
		{"UTF-8", western, "a\nMüller\n", "a", "line 2: the text may be UTF-8"},
		{"appended UTF-8", western, "Sch\xf6n\nMüller\n", "Schön", "line 2: the text may be UTF-8"},
		{"UTF-8 with a truncated cell", western, "Müller,Sch\xc3\n", "", "may be UTF-8"},
		{"a line that fits both", western, "Sch\xf6n\nCAF\xc9\x92S\n", "Schön", "line 2: the text may be UTF-8"},
		{"an unused cell that fits both", western, "Sch\xf6n,CAF\xc9\x92S\n", "Schön", ""},
		{"an unassigned byte", western, "M\x81ller\n", "", "line 1: not Windows-1252"},
		{"no encoding", "", "M\xfcller\n", "", EncodingAdvice},
		{"no encoding, and valid UTF-8", "", "Gru\xdf\xab\n", "Gru\u07eb", EncodingAdvice},
		{"the other encoding", EncodingGB18030, "Jos\xe9\n", "", windows1252Advice},
	} {
		t.Run(c.name, func(t *testing.T) {
			keys, err := firstCells(NewReader(strings.NewReader(c.text), c.encoding))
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
	return cells, cmp.Or(in.Err(), in.CheckEncoding())
}
