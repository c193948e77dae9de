//go:build unix

package ui

import (
	"errors"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func (b *tab) waitForStatus(t *testing.T, text string) {
	t.Helper()
	b.wait(t, `document.getElementById("status").textContent.includes("`+text+`")`)
}

func (w workshop) serviceWithoutASocket(t *testing.T) {
	service := w.serve(t)
	_, err := service.call(t, "7", errNoAnswer)
	require.Error(t, err)
	reader := w.signIn(t)
	reader.open(t, "record?key=order/7")
	reader.reach(t, "locked-reader", "order/7")
	require.Regexp(t, `service stops, or passes admin\.Socket`, reader.text(t, "footer .locked"))

	b := w.signIn(t, "--allow-writes", "--lock-timeout", "100ms")
	b.reach(t, "locked", "1 key is interrupted")
	require.Contains(t, b.text(t, "main .locked"), "admin.Socket")
	remove := func() {
		b.open(t, "remove?key=order/7")
		b.press(t, "button.main")
	}
	b.excused = []string{"status of 503"}
	remove()
	b.reach(t, "locked-change", "The store is busy")
	require.Contains(t, b.text(t, "main .locked"), "admin.Socket")

	require.NoError(t, service.guard.Close())
	service = w.serve(t, admin.Socket(admin.Config{}))
	remove()
	b.waitForText(t, "There is no record")
	require.Empty(t, b.text(t, ".locked"))
	_, err = service.call(t, "7", nil)
	require.NoError(t, err)
}

func (w workshop) signInExpires(t *testing.T) {
	w.serve(t, admin.Socket(admin.Config{}))
	listen := "127.0.0.1:" + needs.Port(t)
	first, address := w.startUI(t, "--listen", listen, "--hide-values")
	b := newTab(t)
	b.excused = []string{"status of 403", "status of 404", "net::ERR_"} // 404: a page of plain text names no icon
	b.signIn(t, address)
	require.Regexp(t, ` ui --allow-writes --hide-values --listen.`+listen+`$`, b.text(t, "footer .command"))
	b.open(t, "events")
	b.waitForStatus(t, "Live")

	require.NoError(t, first.Process.Kill())
	require.Error(t, first.Wait())
	_, address = w.startUI(t, "--listen", listen)
	b.waitForStatus(t, "Open the new URL")
	b.open(t, "records")
	require.Contains(t, b.text(t, "body"), "Open the new URL")
	b.signIn(t, address)
	b.waitForText(t, "No key is interrupted")
}

// TestEventsFit shows long keys and errors at two widths, without the secrets in their URLs.
func TestEventsFit(t *testing.T) {
	b := newTab(t)
	b.open(t, "events")
	b.waitForStatus(t, "Live")
	failure := errors.New(`Post "https://u:s3cret@pay.example/charges?key=s3cret": ` + strings.Repeat("no answer from the provider, ", 8))
	for id, answer := range map[string]error{"7": failure, strings.Repeat("0199f0a2", 12): idem.Unknown(failure), "8": nil} {
		_, err := b.call(t, id, answer)
		require.Equal(t, answer == nil, err == nil)
	}
	b.guard.RecordEvent(idem.Event{Kind: idem.EventExpired, Count: 1})
	b.wait(t, `document.querySelectorAll("#log tr").length === 4`)
	b.reach(t, "events", "Events")
	for _, width := range []int64{360, 1280} {
		b.do(t, chromedp.EmulateViewport(width, 800))
		text := eval[string](t, b, `document.getElementById("log").innerText`)
		require.Equal(t, 2, strings.Count(text, "https://…@pay.example/…"), width)
		require.NotContains(t, text, "s3cret")
		require.Regexp(t, `1 record\b`, text)
		require.Equal(t, 1, eval[int](t, b, `Math.max(...[...document.querySelectorAll("#log td:first-child")].map((td) => {
			const time = document.createRange();
			time.selectNodeContents(td);
			return time.getClientRects().length;
		}))`), "the time takes one line at %d", width)
	}
}
