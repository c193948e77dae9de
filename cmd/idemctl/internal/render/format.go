package render

import (
	"fmt"
	"strings"

	"github.com/idembolt/idem/internal/human"
)

// Format is an output format for lists. The zero value is [FormatTable].
type Format string

// The output formats.
const (
	// FormatTable is a table for people, tab-separated in a pipe.
	FormatTable Format = "table"
	// FormatWide is FormatTable with more columns.
	FormatWide Format = "wide"
	// FormatJSON is one JSON array.
	FormatJSON Format = "json"
	// FormatJSONL is one JSON object a line.
	FormatJSONL Format = "jsonl"
	// FormatCSV is comma-separated values under a header (RFC 4180).
	FormatCSV Format = "csv"
	// FormatName is the bare names.
	FormatName Format = "name"
)

// FormatNames lists what [ParseFormat] reads, for help and completion.
func FormatNames() []string { return []string{"table", "wide", "json", "jsonl", "csv", "name"} }

// ParseFormat reads the name of a format; the empty string is FormatTable. The
// error for any other name lists the choices.
func ParseFormat(s string) (Format, error) {
	if s == "" {
		return FormatTable, nil
	}
	names := FormatNames()
	s, known := human.MatchWord(s, names...)
	if !known {
		last := len(names) - 1
		return "", fmt.Errorf("unknown output format %q: use %s or %s", s, strings.Join(names[:last], ", "), names[last])
	}
	return Format(s), nil
}
