package doubt

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// totalWords label a row of totals.
var totalWords = []string{
	"total", "totals", "subtotal", "grandtotal", "sum", "summe", "gesamt", "totale", "totaal",
	"итого", "合计", "总计", "小计", "合計", "總計", "小計", "합계",
	// The last row of a pivot table.
	"totalresult", "totalgénéral", "gesamtergebnis", "gesamtsumme", "totalgeneral", "sumatotal",
	"totalgeral", "totalecomplessivo", "totalegenerale", "eindtotaal", "totalsumma", "hovedtotal",
	"sumakońcowa", "celkovýsoučet", "végösszeg", "geneltoplam", "общийитог", "総計", "총합계",
}

// OfTotal returns a doubt if a cell of a row's key is a word for a total, apart from its case,
// spaces, hyphens and a final colon. Arithmetic cannot tell: the ids 1, 2 and 3 end with their sum.
func OfTotal(line int, cell string) []Doubt {
	if strings.ContainsFunc(cell, unicode.IsDigit) { // this spares most ids the rest
		return nil
	}
	word := strings.Map(func(r rune) rune {
		if r == '-' || unicode.IsSpace(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, cell)
	if !slices.Contains(totalWords, strings.TrimRight(word, ":：")) {
		return nil
	}
	return []Doubt{{
		Kind: Total, Line: line,
		Cause: fmt.Sprintf("the key %.60q looks like that of a row of totals", cell),
		Fix:   "remove the row",
	}}
}
