// Package items reads lists of work items and derives their keys.
package items

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

// maxItem is the longest argument that Linux passes to a command, with its terminator.
const maxItem = 128 << 10

// ErrInvalid is matched by the error for a list that is malformed rather than unreadable.
var ErrInvalid = errors.New("invalid list")

// invalidList is the error for a malformed list. Advice about a line would mislead if the input is a workbook.
func invalidList(input *sheet.Sniffer, problem error) error {
	return fmt.Errorf("%w: %w", ErrInvalid, cmp.Or(input.WorkbookError(), problem))
}

// Line is an item of a list.
type Line struct {
	Text   string
	Number int // from 1; blank lines count
}

// Read yields the items of a list as they arrive: its lines that are not blank, without line ending and byte order mark, or
// with null its NUL-separated strings, verbatim. An error ends the sequence.
func Read(r io.Reader, null bool) iter.Seq2[Line, error] {
	separator, unit, parse := byte('\n'), "line", parseLine
	if null {
		separator, unit, parse = 0, "item", parseNull
	}
	return func(yield func(Line, error) bool) {
		sniffer := &sheet.Sniffer{From: r}
		in := bufio.NewReaderSize(sniffer, maxItem)
		for n := 1; ; n++ {
			raw, err := in.ReadSlice(separator)
			item, problem := parse(string(raw))
			if problem == "" && errors.Is(err, bufio.ErrBufferFull) {
				problem = "is too long: an item must be shorter than 128 KiB"
			}
			switch {
			case problem != "":
				yield(Line{}, invalidList(sniffer, fmt.Errorf("%s %d %s", unit, n, problem)))
				return
			case err != nil && !errors.Is(err, io.EOF): // the item may be incomplete
				yield(Line{}, fmt.Errorf("read the list: %w", err))
				return
			case item != "" && !yield(Line{Text: item, Number: n}, nil), err != nil:
				return
			}
		}
	}
}

func parseLine(raw string) (item, problem string) {
	item = strings.TrimPrefix(strings.TrimRight(raw, "\r\n"), "\uFEFF") // on any line, because lists get concatenated
	switch {
	case strings.HasPrefix(item, "\xff\xfe"), strings.HasPrefix(item, "\xfe\xff"):
		return "", "is UTF-16: convert the list with iconv -f UTF-16 -t UTF-8"
	case strings.Contains(item, "\x00"):
		return "", "contains a NUL byte: pass -0 if the items are NUL-separated"
	case strings.Contains(item, "\r"):
		return "", "contains a carriage return: end lines with LF or CRLF, or separate the items with NUL and pass -0"
	case strings.TrimSpace(item) == "":
		return "", ""
	}
	return item, ""
}

func parseNull(raw string) (item, problem string) {
	if strings.HasSuffix(raw, "\n") {
		return "", "ends with a newline instead of NUL: omit -0 if the items are lines"
	}
	return strings.TrimSuffix(raw, "\x00"), ""
}
