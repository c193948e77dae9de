package sheet

import "strings"

// footer is the kind of summary, below the rows of a payment statement, that the reader is in.
type footer int

const (
	noFooter     footer = iota
	alipayFooter        // a rule that says "end of the list", then lines that begin with "#"
	wechatFooter        // a second header, then one row of totals
)

// skips reports whether the row with the given first cell belongs to a summary. It must see every row.
func (f *footer) skips(first string) bool {
	switch {
	case strings.HasPrefix(first, "#---") && strings.Contains(first, "列表结束"),
		*f == alipayFooter && strings.HasPrefix(first, "#"):
		*f = alipayFooter
	case first == "总交易单数", first == "资金流水总笔数":
		*f = wechatFooter
	default:
		total, _ := Undecorate(first)
		totals := *f == wechatFooter && IsDigits(total)
		*f = noFooter
		return totals
	}
	return true
}
