package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// TestBackAfterAChange returns to a page that was the answer to a form.
func TestBackAfterAChange(t *testing.T) {
	d := newDesk(t)
	for _, c := range []struct{ page, result, heading string }{
		{"settle?key=order/1", "Resolved manually", "order/1"},
		{"bulk?do=resolve&all=yes&scope=order", "Resolved 1 record", "Records"},
	} {
		d.open(t, c.page)
		d.chooseOutcome(t)
		d.do(t, d.click(t, 1))
		d.waitForText(t, c.result)
		d.gate.posts.Store(0)
		eval[bool](t, d.tab, `history.back(), true`)
		d.wait(t, `!location.search.includes("done=") && document.querySelector("main h1")?.textContent === "`+c.heading+`"`)
		require.Zero(t, d.gate.posts.Load())
	}
}

func TestListsShowTheErrorOnceAtAnyWidth(t *testing.T) {
	d := newDesk(t)
	for _, width := range []int64{360, 1200} {
		d.do(t, chromedp.EmulateViewport(width, 800))
		for _, page := range []string{"", "records?state=interrupted", removeAll} {
			d.open(t, page)
			shown := eval[int](t, d.tab, `document.querySelector("tbody tr").innerText.split("did not answer").length - 1`)
			require.Equal(t, 1, shown, "%q at %d", page, width)
		}
	}
}
