package stored

import (
	"net/http"
	"strings"
)

// Redeliver posts an event to a webhook as redeliver does.
func (r *Run) Redeliver(h http.Handler, target, media, body string) {
	request{target: target, media: media, body: body}.redeliver(r, h)
}

// redeliver sends an event, then again with another time in place of NOW, and then with another amount.
func (q request) redeliver(r *Run, h http.Handler) {
	for _, change := range [][2]string{{"NOW", "NOW"}, {"NOW", "LATER"}, {"1999", "5"}} {
		again := q
		again.target, again.body = strings.ReplaceAll(q.target, change[0], change[1]), strings.ReplaceAll(q.body, change[0], change[1])
		w := again.send(r, h, "shop.test")
		r.Observe(change[1], summary(w), w.Body.String() == "original")
	}
}
