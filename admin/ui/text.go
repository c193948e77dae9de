package ui

import (
	"fmt"
	"html/template"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// functions are what templates can call beside those of package template.
func functions() template.FuncMap {
	return template.FuncMap{
		"visible": visible, "count": human.Count[int], "total": human.Count[uint64], "size": human.Bytes[int], "bytes": human.Bytes[int64], "ago": human.RelativeInWords, "exact": exact, "machine": machine,
		"recordLink": recordLink, "known": summary.Why, "batchLink": batchLink, "itemsLink": itemsLink, "shownState": shownState, "cause": causeAndLine, "pick": pick,
		"progress": progress, "briefly": briefly, "nextCall": nextCall, "number": human.Count[int64], "plural": human.Plural[int64], "int64": func(n int) int64 { return int64(n) },
		"failure": failure, "masked": human.MaskURLs, "ifNotKept": ifNotKept, "withoutResult": func() string { return shown.WithoutResult },
		"outboxLink": func(bucket string, parked bool) string { return eventLink{Bucket: bucket}.List(parked) },
	}
}

// instant is a time as seen from now.
type instant struct{ Now, At time.Time }

// When returns the date of a store time. now is the store's.
func (f frame) When(now, t time.Time) instant { return f.WhenDate(now, f.offset.Wall(t)) }

// WhenDate is When for what is a date already.
func (f frame) WhenDate(now, date time.Time) instant { return instant{f.offset.Wall(now), date} }

// Date returns the exact date of a store time.
func (f frame) Date(t time.Time) string { return exact(f.offset.Wall(t)) }

// Line returns the text of a record's detail.
func (f frame) Line(l kinds.Line) string { return l.Write(f.Date, human.Bytes[int64]) }

// visible shows text from outside as it is, but for what would print as nothing or change the order of its neighbours:
// two keys that differ look different. Line breaks and tabs stay.
func visible(s string) string {
	var out strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)):
			fmt.Fprintf(&out, `\x%02x`, s[i])
		case r == '\n', r == '\t', unicode.IsPrint(r) && !unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r):
			out.WriteRune(r)
		default:
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return out.String()
}

func exact(t time.Time) string   { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
func machine(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
