package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestInvalidFilterKeepsTheForm(t *testing.T) {
	b := newTab(t)
	b.excused = []string{"status of 400"}
	_, err := b.call(t, "1", nil)
	require.NoError(t, err)
	b.open(t, "records")
	b.do(t, chromedp.SendKeys(chromedp.CSS("#search"), "order"), chromedp.Click(chromedp.CSS("summary")),
		chromedp.SendKeys(chromedp.CSS("[name=since]"), "<b>soon\r"))
	b.wait(t, `location.search.includes("soon")`)
	require.Equal(t, []string{"order", "<b>soon"}, eval[[]string](t, b, `[...document.querySelectorAll("#search, [name=since]")].map((e) => e.value)`))
	require.Contains(t, eval[string](t, b, `document.querySelector("[role=alert]").innerText`), "<b>soon")
	require.NotContains(t, eval[string](t, b, `document.querySelector("main").innerText`), "No record")

	b.do(t, chromedp.SetValue(chromedp.CSS("[name=since]"), "1h"), chromedp.SendKeys(chromedp.CSS("#search"), "\r"))
	b.wait(t, `location.search.includes("since=1h")`)
	require.Equal(t, []string{"order/1"}, b.keys(t))
}
