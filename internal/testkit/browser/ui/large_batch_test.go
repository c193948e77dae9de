package ui

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/batch"
)

func (b *tab) runBatch(t *testing.T, items ...string) {
	t.Helper()
	_, err := batch.Run(t.Context(), b.guard, "upload", slices.Values(items), func(item string) string { return item },
		func(context.Context, string) (int, error) { return 0, nil })
	require.NoError(t, err)
}

func TestRemovalFromALargeBatch(t *testing.T) {
	b := newTab(t)
	var items []string
	for i := range 2500 {
		items = append(items, strconv.Itoa(i))
	}
	b.runBatch(t, items...)
	for i, item := range items[:4] {
		b.open(t, "remove?key=upload/"+item)
		b.do(t, chromedp.Click(chromedp.CSS("button.main")))
		b.waitForText(t, "There is no record")
		b.open(t, "batch?scope=upload")
		require.Contains(t, eval[string](t, b, `document.querySelector("main").innerText`), fmt.Sprintf("not started: %d.", i+1))
	}
}
