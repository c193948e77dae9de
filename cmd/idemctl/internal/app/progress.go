package app

import (
	"fmt"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

// Progress tells a person who waits how far something has come.
type Progress struct {
	app    *App
	verb   string
	Total  int64 // 0 if it is not known
	amount func(int64) string
	tty    bool
	began  time.Time
	last   time.Time
	shown  bool
}

// NewProgress begins to measure. verb is what has been done to the amount that step is told of.
func NewProgress(a *App, verb string, total int64, amount func(int64) string) *Progress {
	now := time.Now()
	return &Progress{app: a, verb: verb, Total: total, amount: amount, tty: render.IsTTY(a.Err), began: now, last: now}
}

// Step redraws on a terminal twice a second, and writes a line elsewhere every
// ten seconds.
func (p *Progress) Step(done int64) {
	every, before, after := 10*time.Second, "", "\n"
	if p.tty {
		every, before, after = 500*time.Millisecond, "\r", "\x1b[K"
	}
	if p.app.Flags.Quiet || time.Since(p.last) < every {
		return
	}
	p.last, p.shown = time.Now(), true
	fmt.Fprint(p.app.Err, before+p.text(done, time.Since(p.began))+after)
}

func (p *Progress) text(done int64, took time.Duration) string {
	rate := float64(done) / took.Seconds()
	text := p.verb + " " + p.amount(done)
	if p.Total > 0 {
		text += " of " + p.amount(p.Total)
	}
	if rate >= 1 {
		text += ", " + p.amount(int64(rate)) + "/s"
	}
	if left := p.Total - done; left > 0 && rate > 0 {
		text += ", " + human.Age(time.Duration(float64(left)/rate*float64(time.Second))) + " left"
	}
	return text
}

// End leaves the last line on a terminal as it is.
func (p *Progress) End() {
	if p.tty && p.shown {
		fmt.Fprint(p.app.Err, "\n")
	}
}

// Clear takes the line off a terminal, where results follow that say all.
func (p *Progress) Clear() {
	if p.tty && p.shown {
		fmt.Fprint(p.app.Err, "\r\x1b[K")
	}
}
