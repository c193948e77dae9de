package ui

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// follow clicks on a link, and waits for its page.
func (b *tab) follow(t *testing.T, selector string) {
	t.Helper()
	target := eval[string](t, b, "document.querySelector(`"+selector+"`).href")
	b.do(t, chromedp.Click(chromedp.CSS(selector)))
	b.wait(t, `location.href === "`+target+`"`)
}

// failItem leaves a failure that the next call retries.
func (b *tab) failItem(t *testing.T, id string) {
	t.Helper()
	_, err := batch.Run(t.Context(), b.guard, "order", slices.Values([]string{id}), func(id string) string { return id },
		func(context.Context, string) (int, error) { return 0, errors.New("busy") })
	require.Error(t, err)
}

func TestTabsListWhatTheOverviewCounts(t *testing.T) {
	b := newTab(t)
	for id, failure := range map[string]error{"1": idem.Permanent(errors.New("declined")), "3": errNoAnswer} {
		_, err := b.call(t, id, failure)
		require.Error(t, err)
	}
	b.failItem(t, "2")
	b.open(t, "")
	b.waitForText(t, "2 failed")
	for _, list := range []string{"records", "records?scope=order&items=yes"} {
		b.open(t, list)
		b.follow(t, ".tabs a:has(.failed)")
		require.Equal(t, []string{"order/1", "order/2"}, b.keys(t), list)
		require.Equal(t, "failed", eval[string](t, b, `[...document.querySelectorAll(".tabs [aria-current]")].map((a) => a.textContent).join()`))
	}
	b.open(t, "records")
	b.follow(t, ".tabs a:has(.retryable)")
	require.Empty(t, b.keys(t))
}
