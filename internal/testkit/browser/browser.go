// Package browser starts a browser for tests of what idem shows and runs there. It is a module of its own for what drives that.
package browser

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// starts is how often it is tried: one start of some hundred crashes, which says nothing about us.
const starts = 3

// Start starts a browser with an empty tab, for chromedp, until the test ends.
func Start(t *testing.T, opts ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	needs.Programs(t, "chromium")
	opts = append(opts, chromedp.Headless, chromedp.NoSandbox, chromedp.ExecPath("chromium"))
	var err error
	for range starts {
		ctx, cancel := chromedp.NewContext(t.Context(), chromedp.WithAllocatorOptions(opts...))
		if err = chromedp.Do(ctx, chromedp.Navigate("about:blank")); err == nil {
			t.Cleanup(cancel)
			return ctx
		}
		cancel()
		t.Logf("the browser has not started: %v", err)
	}
	require.NoError(t, err)
	return nil
}
