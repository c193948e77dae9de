package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestCountLeadsToItsRows(t *testing.T) {
	b := newTab(t)
	b.failItem(t, "1")
	const height = 640
	for _, width := range []int64{1200, 360} {
		b.do(t, chromedp.EmulateViewport(width, height))
		for _, c := range [][2]string{{"batch?scope=order", ".states a:has(.failed)"}, {"batch?scope=order", "td.wrap a"}, {"", ".states a"}} {
			b.open(t, c[0])
			b.follow(t, c[1])
			require.False(t, eval[bool](t, b, `document.querySelector("details").open`), c)
			require.Less(t, eval[float64](t, b, `document.querySelector("tbody tr").getBoundingClientRect().bottom`), float64(height), "%v at %d", c, width)
		}
	}
	b.open(t, "records?scope=order&error=busy")
	require.Equal(t, "More filters: scope order, error busy", eval[string](t, b, `document.querySelector("summary").innerText`))
}
