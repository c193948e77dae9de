// Package forms tests the order forms of the manual and the shop in a real browser.
package forms

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/browser"
)

const (
	thanks       = "Thank you for your order."
	notConfirmed = "Your order is not confirmed"
	alreadySent  = "You already sent this form."
	otherDetails = "You already sent this form with other details."
)

// gestures start on a new form with a lamp chosen. Each must place one order and end on its page.
var gestures = []struct {
	name, page string
	perform    func(customer, server)
}{
	{"double click", thanks, doubleClick},
	{"double click and the first attempt fails", thanks, func(c customer, s server) {
		s.raise("fail-once")
		doubleClick(c, s)
	}},
	{"reload before the answer and submit", thanks, func(c customer, s server) {
		s.raise("hold-work")
		c.navigate(func() {
			c.click(c.button(), 1)
			s.await("working")
			c.reload()
		})
		s.await("dropped-1")
		s.raise("release")
		require.Equal(c.t, "1", s.orders(), "the dropped request must finish")
		c.order("lamp")
	}},
	{"503 and reload the POST", thanks, func(c customer, s server) {
		failOnce(c, s)
		c.navigate(c.reload)
	}},
	{"503 and use the returned form", thanks, func(c customer, s server) {
		failOnce(c, s)
		c.submit()
	}},
	{"invalid input and use the returned form", thanks, func(c customer, s server) {
		sendInvalid(c, s)
		c.order("lamp")
	}},
	{"invalid input and Back to correct it", thanks, func(c customer, s server) {
		sendInvalid(c, s)
		c.back()
		c.order("lamp")
	}},
	{"Back and resubmit", thanks, func(c customer, _ server) {
		c.submit()
		c.back()
		c.order("lamp")
	}},
	{"Back and edit", otherDetails, func(c customer, _ server) {
		c.submit()
		c.back()
		c.order("chair")
	}},
	{"open a bookmark", alreadySent, func(c customer, _ server) {
		bookmark := evaluate[string](c, `location.href`)
		c.submit()
		c.do(chromedp.Navigate(bookmark))
	}},
	{"second click during an upload", thanks, func(c customer, s server) {
		s.raise("hold-uploads")
		c.attach(9 << 20)
		button := c.button()
		c.navigate(func() {
			c.click(button, 1)
			s.await("posted-1")
			c.click(button, 2)
			s.await("posted-2")
			s.raise("read-1")
			s.await("handled-1")
			s.raise("read-2")
		})
	}},
}

// doubleClick holds the first request's work until the second click has replaced that request.
func doubleClick(c customer, s server) {
	s.raise("hold-work")
	button := c.button()
	c.navigate(func() {
		c.click(button, 1)
		s.await("working")
		c.click(button, 2)
		s.await("dropped-1")
		s.await("posted-2")
		s.raise("release")
	})
}

func failOnce(c customer, s server) {
	s.raise("fail-once")
	c.submit()
	c.sees(notConfirmed)
	require.Equal(c.t, "0", s.orders())
}

func sendInvalid(c customer, s server) {
	c.order("")
	c.sees("item")
	require.Equal(c.t, "0", s.orders())
}

func TestGestures(t *testing.T) {
	chromium := startWithoutBackCache(t)
	for name, build := range map[string]func(*testing.T) program{"manual": buildCheckout, "shop": buildShop} {
		t.Run(name, func(t *testing.T) {
			p := build(t)
			for _, gesture := range gestures {
				t.Run(gesture.name, func(t *testing.T) {
					s := p.start(t)
					c := visit(chromium, t, s.url+p.formPath)
					c.choose("lamp")
					gesture.perform(c, s)
					require.Equal(t, "1", s.orders())
					c.sees(gesture.page)

					c.leave(`document.links[0].click()`)
					c.order("lamp")
					require.Equal(t, "2", s.orders(), "the page must lead to another order")
				})
			}
		})
	}
}

// TestBuyButton lets the receipt arrive between the two halves of a double click.
func TestBuyButton(t *testing.T) {
	chromium := browser.Start(t)
	s := buildShop(t).start(t)
	c := visit(chromium, t, s.url)
	button := c.button()
	for _, step := range []struct{ click, charges int }{{1, 1}, {2, 1}, {1, 2}} {
		c.click(button, step.click) // a purchase replaces the receipt before this returns
		c.wait(`document.querySelector("[role=status]").textContent.startsWith("Paid")`)
		require.Equal(t, step.charges, strings.Count(read(t, filepath.Join(s.dir, "provider.jsonl")), `"op":"capture"`))
	}
}
