package forms

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/browser"
)

// startWithoutBackCache starts Chromium without the back/forward cache.
// That cache hides a form that changes when Back loads it again.
func startWithoutBackCache(t *testing.T) context.Context {
	t.Helper()
	return browser.Start(t, chromedp.Flag("disable-back-forward-cache", true))
}

// customer operates a tab.
type customer struct {
	t   *testing.T
	tab context.Context
}

type point struct{ X, Y float64 }

// visit opens url in a new tab of the browser.
func visit(chromium context.Context, t *testing.T, url string) customer {
	t.Helper()
	tab, closeTab := chromedp.NewContext(chromium)
	tab, cancel := context.WithTimeout(tab, 2*time.Minute)
	t.Cleanup(cancel)
	t.Cleanup(closeTab)
	c := customer{t, tab}
	c.do(chromedp.Navigate(url))
	return c
}

func (c customer) do(action chromedp.Action[chromedp.Void]) {
	c.t.Helper()
	require.NoError(c.t, chromedp.Do(c.tab, action))
}

func evaluate[T any](c customer, script string) T {
	c.t.Helper()
	value, err := chromedp.Run(c.tab, chromedp.Evaluate[T](script))
	require.NoError(c.t, err)
	return value
}

func (c customer) run(script string) { evaluate[chromedp.Void](c, script) }

func (c customer) wait(condition string) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		holds, err := chromedp.Run(c.tab, chromedp.Evaluate[bool](condition))
		return err == nil && holds // a navigation can interrupt the script
	}, time.Minute, 10*time.Millisecond, condition)
}

// navigate returns when act has led to a new document. One from the back/forward cache is not new.
func (c customer) navigate(act func()) {
	c.run(`window.seen = true`)
	act()
	c.wait(`!window.seen && document.readyState === "complete"`)
}

// button moves the mouse onto the button, until the page notices, and so is ready for
// input. Call it before the first click, because scripts do not run while a navigation is pending.
func (c customer) button() point {
	c.run(`document.querySelector("button").onmousemove = () => { window.hovered = true }`)
	at := evaluate[point](c, `{
		const box = document.querySelector("button").getBoundingClientRect();
		({ X: box.x + box.width / 2, Y: box.y + box.height / 2 });
	}`)
	for !evaluate[bool](c, `"hovered" in window`) { // the tab has a deadline
		c.do(chromedp.MouseEvent(chromedp.MouseMoved, at.X, at.Y))
	}
	return at
}

// click sends the nth click of a series: 2 is the second half of a double click.
func (c customer) click(at point, n int) {
	c.do(chromedp.MouseClickXY(at.X, at.Y, chromedp.ClickCount(n)))
}

func (c customer) choose(item string) {
	c.run(fmt.Sprintf(`document.querySelector("[name=item]").value = %q`, item))
}

// attach turns the form into an upload of size bytes.
func (c customer) attach(size int) {
	c.run(fmt.Sprintf(`
		const chosen = new DataTransfer();
		chosen.items.add(new File([new Uint8Array(%d)], "design.pdf"));
		document.forms[0].enctype = "multipart/form-data";
		document.forms[0].append(Object.assign(document.createElement("input"), { type: "file", name: "design", files: chosen.files }));
	`, size))
}

// leave runs a script that leads to a new document, which can arrive before the script's result.
func (c customer) leave(script string) {
	c.navigate(func() {
		if _, err := chromedp.Run(c.tab, chromedp.Evaluate[chromedp.Void](script)); err != nil {
			require.ErrorContains(c.t, err, "target navigated")
		}
	})
}

func (c customer) submit() { c.leave(`document.forms[0].requestSubmit()`) }
func (c customer) back()   { c.leave(`history.back()`) }

// reload is an act for navigate. chromedp can report the end of the request that it replaces.
func (c customer) reload() {
	if err := chromedp.Do(c.tab, chromedp.Reload()); err != nil {
		require.ErrorContains(c.t, err, "ERR_ABORTED")
	}
}

func (c customer) order(item string) {
	c.choose(item)
	c.submit()
}

// sees requires a page for people that contains text.
func (c customer) sees(text string) {
	c.t.Helper()
	require.Contains(c.t, evaluate[string](c, `document.body.innerText`), text)
	require.Equal(c.t, "text/html", evaluate[string](c, `document.contentType`))
}
