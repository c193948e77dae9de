// Package ui tests the page of package admin/ui in a real browser.
package ui

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/testkit/browser"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/token"
)

// hostile is the id of a key that would be markup, and turns the text around.
const hostile = "<script>document.title='taken'</script>\u202egnp.exe\" onload='x'"

// tab is a tab of a browser that shows the page of a guard.
type tab struct {
	ctx   context.Context //nolint:containedctx // the browser's, which all calls take
	guard *idem.Guard
	url   string

	excused []string // parts of the console's messages about failures that the test provokes

	mu       sync.Mutex
	problems []string // what the console tells, such as a breach of the policy of the page
}

func newTab(t *testing.T) *tab {
	t.Helper()
	return newTabBehind(t, func(page http.Handler) http.Handler { return page })
}

func newTabBehind(t *testing.T, middleware func(http.Handler) http.Handler) *tab {
	t.Helper()
	guard, err := idem.Open(filepath.Join(t.TempDir(), "shop.db"))
	require.NoError(t, err)
	page := ui.New(guard, ui.Config{AllowWrites: true})
	server := httptest.NewServer(http.StripPrefix("/idem", middleware(page)))
	t.Cleanup(func() { require.NoError(t, page.Close()); server.Close(); require.NoError(t, guard.Close()) })

	b := &tab{guard: guard, url: server.URL + "/idem/"}
	var listener sync.WaitGroup
	t.Cleanup(func() { // after the browser's end
		listener.Wait()
		require.Empty(t, slices.DeleteFunc(b.problems, func(problem string) bool {
			return slices.ContainsFunc(b.excused, func(part string) bool { return strings.Contains(problem, part) })
		}))
	})
	b.ctx = browser.Start(t)
	console := chromedp.Console(b.ctx)
	listener.Go(func() {
		for message, err := range console {
			if err != nil {
				return
			}
			b.mu.Lock()
			b.problems = append(b.problems, string(message.Type)+": "+message.Text)
			b.mu.Unlock()
		}
	})
	return b
}

func (b *tab) do(t *testing.T, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	require.NoError(t, chromedp.Do(b.ctx, steps...))
}

// open shows a page.
func (b *tab) open(t *testing.T, path string) {
	t.Helper()
	b.do(t, chromedp.Navigate(b.url+path))
}

// wait returns when an expression holds, perhaps on the next page.
func (b *tab) wait(t *testing.T, expression string) {
	t.Helper()
	require.Eventually(t, func() bool {
		holds, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && `+expression))
		return err == nil && holds
	}, time.Minute, 10*time.Millisecond, expression)
}

func (b *tab) waitForText(t *testing.T, text string) {
	t.Helper()
	b.wait(t, `document.querySelector("main").textContent.includes("`+text+`")`)
}

func eval[T any](t *testing.T, b *tab, expression string) T {
	t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression))
	require.NoError(t, err, expression)
	return v
}

// call makes a guarded call, whose function returns err.
func (b *tab) call(t *testing.T, id string, err error) (string, error) {
	t.Helper()
	res, err := idem.Do(t.Context(), b.guard, idem.Key{Scope: "order", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return "ran", err })
	return res.Value, err
}

var errNoAnswer = idem.Unknown(errors.New("the provider did not answer"))

// TestSettleByKeyboard finds an interrupted key and settles it without a mouse.
func TestSettleByKeyboard(t *testing.T) {
	b := newTab(t)
	_, err := b.call(t, "7", errNoAnswer)
	require.Error(t, err)
	_, err = b.call(t, "8", nil)
	require.NoError(t, err)
	b.open(t, "records")
	b.do(t, chromedp.KeyEvent("/"))
	require.Equal(t, "search", eval[string](t, b, `document.activeElement.id`))
	b.do(t, chromedp.SetValue(chromedp.CSS("#search"), "order/7"), chromedp.KeyEvent("\r")) // the driver has typed the slash too
	b.wait(t, `location.search.includes("search=order%2F7") && document.querySelectorAll("tbody tr").length === 1`)
	b.do(t, chromedp.KeyEvent("j"), chromedp.KeyEvent("\r"))
	b.wait(t, `document.querySelector("h1").textContent === "order/7"`)
	b.do(t, chromedp.Focus(chromedp.CSS("a.main")), chromedp.KeyEvent("\r"))
	b.wait(t, `document.forms.length === 1`)
	b.do(t,
		chromedp.Focus(chromedp.CSS("input[value=completed]")), chromedp.KeyEvent(" "),
		chromedp.SendKeys(chromedp.CSS("textarea"), `"found"`),
		chromedp.SendKeys(chromedp.CSS("input[name=reason]"), "seen at the provider\r"),
	)
	b.wait(t, `document.querySelector("h1").textContent === "Are you sure?"`)
	b.do(t, chromedp.Focus(chromedp.CSS("button.main")), chromedp.KeyEvent("\r"))
	b.wait(t, `document.querySelector(".timeline")?.textContent.includes("seen at the provider") === true`)
	value, err := b.call(t, "7", nil)
	require.NoError(t, err)
	require.Equal(t, "found", value)
}

// addEvents writes events to the outbox that no relay has published: what they hold is as hostile as can be. The first parked
// of them fail.
func (b *tab) addEvents(t *testing.T, parked int, ids ...string) *outbox.Outbox {
	t.Helper()
	store, err := b.guard.BoltStore()
	require.NoError(t, err)
	o, err := outbox.New(store)
	require.NoError(t, err)
	add := func(ids []string) {
		require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
			for _, id := range ids {
				e := outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "Placed", Payload: []byte(hostile)}
				if err := o.Append(tx, e); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	add(ids[:parked])
	b.relay(t, o, func(outbox.Event) error { return errors.New("no route to the broker " + hostile) })
	add(ids[parked:])
	return o
}

// relay hands on what waits, and returns when there is no more.
func (b *tab) relay(t *testing.T, o *outbox.Outbox, publish func(outbox.Event) error) {
	t.Helper()
	relay, err := outbox.NewRelay(o, func(_ context.Context, e outbox.Event) error { return publish(e) }, outbox.WithMaxAttempts(1), outbox.WithWorkers(1))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	require.Eventually(t, func() bool {
		stats, err := o.Stats(t.Context())
		return err == nil && stats.Depth == 0
	}, time.Minute, time.Millisecond)
	stop()
	require.NoError(t, <-ended)
}

// TestRetryAndDropByKeyboard publishes one event that was parked, and drops the other.
func TestRetryAndDropByKeyboard(t *testing.T) {
	b := newTab(t)
	o := b.addEvents(t, 2, hostile, "e-2")
	b.open(t, "")
	b.do(t, chromedp.Focus(chromedp.CSS(".notice a")), chromedp.KeyEvent("\r"))
	for _, action := range []string{"retry", "drop"} { // the hostile one is the first
		b.wait(t, `document.querySelector("tbody tr") !== null`)
		b.do(t, chromedp.KeyEvent("j"), chromedp.KeyEvent("\r"))
		b.wait(t, `document.querySelector(".error")?.textContent.includes("no route") === true`)
		b.do(t, chromedp.Focus(chromedp.CSS(`a[href^="`+action+`"]`)), chromedp.KeyEvent("\r"))
		b.wait(t, `document.forms.length === 1`)
		b.do(t, chromedp.Focus(chromedp.CSS("button.main")), chromedp.KeyEvent("\r"))
		b.wait(t, `document.querySelector("[role=status]") !== null`)
	}
	var published []string
	b.relay(t, o, func(e outbox.Event) error { published = append(published, e.ID); return nil })
	require.Equal(t, []string{hostile}, published)
}

// TestPause sees events come, and none while the page is paused.
func TestPause(t *testing.T) {
	b := newTab(t)
	b.open(t, "events")
	b.wait(t, `document.getElementById("status").textContent.startsWith("Live")`)
	_, err := b.call(t, hostile, nil)
	require.NoError(t, err)
	b.wait(t, `document.querySelectorAll("#log tr").length === 1`)
	require.Contains(t, eval[string](t, b, `document.querySelector("#log a").textContent`), `\u{202e}gnp`)

	b.do(t, chromedp.Click(chromedp.CSS("#pause")))
	for i := range 3 {
		_, err := b.call(t, fmt.Sprint(i), nil)
		require.NoError(t, err)
	}
	b.wait(t, `document.getElementById("status").textContent === "Paused, 3 waiting"`)
	require.Equal(t, 1, eval[int](t, b, `document.querySelectorAll("#log tr").length`))
	b.do(t, chromedp.Click(chromedp.CSS("#pause")))
	b.wait(t, `document.querySelectorAll("#log tr").length === 4`)
	require.Equal(t, "order/2", eval[string](t, b, `document.querySelector("#log a").textContent`), "the newest is first")
}

// TestEveryPage opens all pages in three ways. No key gets to run, and no page is wider than a telephone. With
// IDEM_SHOTS=DIR it leaves pictures of them there.
func TestEveryPage(t *testing.T) {
	b := newTab(t)
	_, err := b.call(t, hostile, errNoAnswer)
	require.Error(t, err)
	for i := range 60 {
		_, err := b.call(t, fmt.Sprintf("invoice-%04d", i), nil)
		require.NoError(t, err)
	}
	b.addEvents(t, 2, "0199f0a2-7c1e-7b3a-9d52-2f6a1c0e4b11", hostile, "0199f0a2-7c1e-7b3a-9d52-2f6a1c0e4b12")
	tokens, err := token.New(b.guard.Store(), "signup")
	require.NoError(t, err)
	used, err := tokens.Issue(t.Context(), "")
	require.NoError(t, err)
	require.NoError(t, tokens.Consume(t.Context(), used.Value, ""))
	_, err = tokens.Issue(t.Context(), "ada")
	require.NoError(t, err)
	event := "?" + url.Values{"id": {hostile}}.Encode()
	at := "?" + url.Values{"key": {"order/" + hostile}}.Encode()
	pages := map[string]string{
		"overview": "", "records": "records", "events": "events", "record": "record" + at, "settle": "settle" + at, "remove": "remove" + at,
		"outbox": "outbox", "event": "event" + event + "&value=show", "drop": "drop" + event, "tokens": "tokens",
	}
	for _, look := range []struct {
		name, scheme string
		width        int64
	}{{"light", "light", 1200}, {"dark", "dark", 1200}, {"narrow", "light", 360}} {
		_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: look.scheme}},
		})
		require.NoError(t, err)
		b.do(t, chromedp.EmulateViewport(look.width, 800))
		for name, path := range pages {
			b.open(t, path)
			require.LessOrEqual(t, eval[int64](t, b, `document.documentElement.scrollWidth`), look.width, "%s %s", look.name, name)
			require.NotEqual(t, "taken", eval[string](t, b, `document.title`))
			require.Zero(t, eval[int](t, b, `document.querySelectorAll("script:not([src]), [onload], [style]").length`), name)
			if dir := os.Getenv("IDEM_SHOTS"); dir != "" {
				png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(filepath.Join(dir, name+"-"+look.name+".png"), png, 0o600))
			}
		}
	}
}
