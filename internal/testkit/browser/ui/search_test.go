package ui

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// keys returns the keys that the page lists.
func (b *tab) keys(t *testing.T) []string {
	t.Helper()
	return eval[[]string](t, b, `[...document.querySelectorAll("tbody a.key")].map((a) => a.textContent)`)
}

func TestSearchFindsLabels(t *testing.T) {
	b := newTab(t)
	for id, label := range map[string]string{"1": "holiday.jpg", "2": "invoice.pdf", "holiday": ""} {
		_, err := idem.Do(t.Context(), b.guard, idem.Key{Scope: "order", ID: id}, nil,
			func(context.Context, *idem.Attempt) (string, error) { return "holiday", nil }, idem.WithLabel(label))
		require.NoError(t, err)
	}
	b.open(t, "records")
	b.do(t, chromedp.SendKeys(chromedp.CSS("#search"), "holiday\r"))
	b.wait(t, `location.search.includes("search=holiday")`)
	require.Equal(t, []string{"order/1", "order/holiday"}, b.keys(t), "the field does not search results")

	for query, searched := range map[string]bool{"search=Holiday": true, "error=x": true, "state=interrupted": false, "scope=mail": false} {
		b.open(t, "records?"+query)
		b.waitForText(t, "No record matches.")
		require.Equal(t, searched, eval[bool](t, b, `document.querySelector("main").innerText.includes("Searches are case-sensitive")`), query)
	}
}
