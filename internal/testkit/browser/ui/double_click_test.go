package ui

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// gate counts the submissions of forms, and can hold or fail the next one.
type gate struct {
	posts          atomic.Int64
	hold, fail     atomic.Bool
	held, released chan struct{}
}

func (g *gate) wrap(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			page.ServeHTTP(w, r)
			return
		}
		g.posts.Add(1)
		if g.fail.Swap(false) {
			late, cancel := context.WithDeadline(r.Context(), time.Unix(0, 0))
			defer cancel()
			answer := httptest.NewRecorder() // the console would report the status as a problem
			page.ServeHTTP(answer, r.WithContext(late))
			_, _ = answer.Body.WriteTo(w)
			return
		}
		if g.hold.Swap(false) {
			close(g.held)
			<-g.released
		}
		page.ServeHTTP(w, r)
	})
}

// desk is a tab behind a gate, with two interrupted keys and two parked events.
type desk struct {
	*tab
	gate   *gate
	outbox *outbox.Outbox
}

func newDesk(t *testing.T) desk {
	t.Helper()
	needs.Time(t)
	g := &gate{held: make(chan struct{}), released: make(chan struct{})}
	b := newTabBehind(t, g.wrap)
	for _, id := range []string{"1", "2"} {
		_, err := b.call(t, id, errNoAnswer)
		require.Error(t, err)
	}
	return desk{b, g, b.addEvents(t, 2, "e-1", "e-2")}
}

type counts struct{ interrupted, completed, parked, queued uint64 }

func (d desk) counts(t *testing.T) counts {
	t.Helper()
	stats, err := d.outbox.Stats(t.Context())
	require.NoError(t, err)
	states := make(map[idem.State]uint64)
	for rec, err := range d.guard.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		if rec.Key.Scope == "order" {
			states[rec.State]++
		}
	}
	return counts{states[idem.Interrupted], states[idem.Completed], stats.Parked, stats.Depth}
}

// click returns a click on the page's first action; count is 2 for the second of a double click.
// It finds the position now, because Chromium evaluates nothing while an answer is pending.
func (d desk) click(t *testing.T, count int) chromedp.Action[chromedp.Void] {
	t.Helper()
	at := eval[[2]float64](t, d.tab, `{
		const action = document.querySelector(".actions > *");
		action.scrollIntoView();
		const box = action.getBoundingClientRect();
		[box.x + box.width / 2, box.y + box.height / 2];
	}`)
	return chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(count))
}

func (d desk) chooseOutcome(t *testing.T) {
	t.Helper()
	d.do(t, chromedp.Click(chromedp.CSS("input[value=completed]")), chromedp.SendKeys(chromedp.CSS("input[name=reason]"), "seen at the bank\r"))
	d.wait(t, `document.querySelector("form.settle") === null`)
}

func (d desk) failOnce(t *testing.T) {
	t.Helper()
	d.gate.fail.Store(true)
	d.do(t, d.click(t, 1))
	d.waitForText(t, "Continue with the remaining 2")
}

const removeAll = "bulk?do=remove&all=yes&scope=order&state=interrupted"

// TestDoubleClick repeats every button that changes records while its first request is held.
func TestDoubleClick(t *testing.T) {
	for _, c := range []struct {
		name, page string
		prepare    func(desk, *testing.T)
		result     string
		want       counts
	}{
		{"resolve", "settle?key=order/1", desk.chooseOutcome, "seen at the bank", counts{interrupted: 1, completed: 1, parked: 2}},
		{"remove", "remove?key=order/1", nil, "Done", counts{interrupted: 1, parked: 2}},
		{"resolve all", "bulk?do=resolve&all=yes&scope=order", desk.chooseOutcome, "Resolved 2 records", counts{completed: 2, parked: 2}},
		{"remove all", removeAll, nil, "Removed 2 records", counts{parked: 2}},
		{"continue", removeAll, desk.failOnce, "Removed 2 records", counts{parked: 2}},
		{"retry", "retry?id=e-1", nil, "e-1 was requeued, and is waiting", counts{interrupted: 2, parked: 1, queued: 1}},
		{"drop", "drop?id=e-1", nil, "The event was dropped", counts{interrupted: 2, parked: 1}},
		{"retry all", "retry-all", nil, "Parked events were requeued", counts{interrupted: 2, queued: 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDesk(t)
			release := sync.OnceFunc(func() { close(d.gate.released) })
			defer release()
			d.open(t, c.page)
			if c.prepare != nil {
				c.prepare(d, t)
			}
			single, second := d.click(t, 1), d.click(t, 2)
			d.gate.posts.Store(0)
			d.gate.hold.Store(true)
			d.do(t, single)
			select {
			case <-d.gate.held:
			case <-time.After(time.Minute):
				t.Fatal("the first click submitted nothing")
			}
			d.do(t, second, single, chromedp.KeyEvent("\r"))
			release()

			d.wait(t, `document.forms.length === 0`)
			require.EqualValues(t, 1, d.gate.posts.Load())
			require.Contains(t, eval[string](t, d.tab, `document.querySelector("main").textContent`), c.result)
			require.Equal(t, c.want, d.counts(t))
		})
	}
}

// TestSecondClickOnTheNextPage lets it land on a preview's button, and then on a result's link.
func TestSecondClickOnTheNextPage(t *testing.T) {
	d := newDesk(t)
	d.open(t, removeAll)
	for _, text := range []string{"Remove 2 records?", "Removed 2 records"} {
		d.waitForText(t, text)
		eval[bool](t, d.tab, `addEventListener("click", (event) => { window.ignored = event.defaultPrevented; }), true`)
		d.do(t, d.click(t, 2))
		require.True(t, eval[bool](t, d.tab, `window.ignored === true`), text)
		d.do(t, d.click(t, 1))
	}
}

func TestFormWorksAfterBack(t *testing.T) {
	d := newDesk(t)
	d.open(t, removeAll)
	d.failOnce(t)
	eval[bool](t, d.tab, `history.back(), true`)
	d.waitForText(t, "Remove 2 records?")
	d.do(t, d.click(t, 1))
	d.waitForText(t, "Removed 2 records")
	require.Equal(t, counts{parked: 2}, d.counts(t))
}
