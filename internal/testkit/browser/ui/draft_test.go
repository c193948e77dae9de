package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// TestBackKeepsTheResolveForm also covers the forms that are answers to another form.
func TestBackKeepsTheResolveForm(t *testing.T) {
	for name, reach := range map[string]func(desk, *testing.T){
		"one":      func(d desk, t *testing.T) { d.open(t, "settle?key=order/1") },
		"matching": func(d desk, t *testing.T) { d.open(t, "bulk?do=resolve&all=yes&scope=order") },
		"selected": func(d desk, t *testing.T) {
			d.open(t, "records")
			d.do(t, chromedp.Click(chromedp.CSS("#pick-all")), chromedp.Click(chromedp.CSS("button[value=resolve]")))
		},
		"corrected": func(d desk, t *testing.T) {
			d.excused = []string{"status of 422"}
			d.open(t, "settle?key=order/1")
			d.do(t, chromedp.Click(chromedp.CSS("input[value=retry]")), chromedp.SendKeys(chromedp.CSS("[name=reason]"), " \r"))
			d.waitForText(t, "Enter a reason")
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			reach(d, t)
			d.wait(t, `document.querySelector("form.settle") !== null`)
			d.do(t, chromedp.Click(chromedp.CSS("input[value=failed]")), chromedp.SendKeys(chromedp.CSS("[name=message]"), "<b>declined"),
				chromedp.SendKeys(chromedp.CSS("[name=reason]"), "seen at the bank\r"))
			d.wait(t, `document.getElementById("change") !== null`)
			eval[bool](t, d.tab, `history.back(), true`)
			d.wait(t, `document.getElementById("change") === null`)
			for range 2 {
				typed := eval[[]string](t, d.tab, `[...document.querySelectorAll(":checked, [name=message], [name=reason]")].map((e) => e.value)`)
				require.Equal(t, []string{"failed", "<b>declined", "seen at the bank"}, typed)
				d.do(t, chromedp.Reload()) // as Back does once the browser has dropped the page from memory
			}
		})
	}
}
