package ui

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/outbox"
)

// TestRetriedEventShowsItsState follows an event behind a backlog, of which one has the same ID.
func TestRetriedEventShowsItsState(t *testing.T) {
	b := newTab(t)
	o := b.addEvents(t, 1, "e-1", "w-1", "e-1", "w-2", "w-3", "w-4")
	status := func() string {
		b.wait(t, `document.querySelector("[role=status]") !== null`)
		return eval[string](t, b, `document.querySelector("[role=status]").textContent`)
	}
	retry := func(page string) (result string) {
		b.open(t, page)
		b.do(t, chromedp.Focus(chromedp.CSS("button.main")), chromedp.KeyEvent("\r"))
		require.Contains(t, status(), "The event e-1 was requeued, and is waiting.")
		return "outbox" + eval[string](t, b, `location.search`)
	}
	result := retry("retry?id=e-1")
	require.Contains(t, eval[string](t, b, `document.querySelector("[role=status] a").href`), "number=7")

	relay, err := outbox.NewRelay(o, func(context.Context, outbox.Event) error {
		return outbox.Unavailable(errors.New("401 from https://hooks.test/SECRET " + hostile))
	})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	require.Eventually(t, func() bool {
		stats, err := o.Stats(t.Context())
		return err == nil && stats.LastError != ""
	}, time.Minute, time.Millisecond)
	b.open(t, result)
	text := eval[string](t, b, `document.querySelector("main").textContent`)
	require.Regexp(t, `publishing fails, which began .+:\s+401 from https://hooks.test`, text)
	require.NotContains(t, text, "SECRET")
	stop()
	require.NoError(t, <-ended)
	b.open(t, result)
	text = eval[string](t, b, `document.querySelector("main").textContent`)
	require.Contains(t, text, "no relay is running")
	require.NotContains(t, text, "publishing fails")

	b.relay(t, o, func(e outbox.Event) error {
		if e.ID == "e-1" {
			return errors.New("bad schema")
		}
		return nil
	})
	b.open(t, result)
	require.Contains(t, status(), "The event e-1 was requeued, and is parked again: bad schema.")

	result = retry("retry?id=e-1")
	b.relay(t, o, func(outbox.Event) error { return nil })
	b.open(t, result)
	require.Contains(t, status(), "The event e-1 was requeued, and has left the outbox. It was published")
}
