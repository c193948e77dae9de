package idempg

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
)

// lane is one pass through the aggregates of a type, by name. Each type has its own, so that a
// receiver that hangs delays no other type.
type lane struct {
	kind       string
	from       string // the lowest ID of the next page
	candidates []head // what is left of the last one
	ended      bool   // there is no next page
	again      bool   // the part that it has passed may have changed
	woken      bool   // a delivery has ended the back-off of events without counted failures
}

// survey begins a pass for each type that has events and no pass.
func (r *relayRun) survey() error {
	now := time.Now()
	r.found, r.due, r.nextSurvey = false, time.Time{}, now.Add(surveyGap)
	if err := r.exec(r.outbox.sql.sweep, r.id); err != nil {
		return err
	}
	for _, l := range r.lanes {
		l.again = true
	}
	woken := make(map[string]bool)
	maps.DeleteFunc(r.wakeUps, func(kind string, at time.Time) bool {
		woken[kind] = r.lanes[kind] == nil && !now.Before(at)
		return woken[kind]
	})
	return r.query(r.outbox.sql.kinds, func(row pgx.CollectableRow) error {
		var kind string
		err := row.Scan(&kind)
		if err == nil && r.lanes[kind] == nil {
			r.lanes[kind] = &lane{kind: kind, woken: woken[kind]}
		}
		return err
	})
}

// wakeBacklog schedules the early passes that a delivery of the type justifies.
func (r *relayRun) wakeBacklog(kind string) {
	for _, woken := range r.waker.Delivered(kind) {
		if _, scheduled := r.wakeUps[woken]; !scheduled {
			r.wakeUps[woken] = time.Now().Add(r.settings.Backoff(0))
		}
	}
}

// follow takes the lane's aggregates until the relay has enough of them, or the pass ends.
func (r *relayRun) follow(l *lane) error {
	for room := r.room(l.kind); room > 0 && !r.anyUnsaid(); room = r.room(l.kind) {
		if len(l.candidates) == 0 {
			if l.ended {
				delete(r.lanes, l.kind)
				r.found, r.nextSurvey = r.found || l.again, time.Time{}
				return nil
			}
			if err := r.look(l); err != nil {
				return err
			}
		}
		if r.failing { // or every short run would be spent on the same aggregates
			rand.Shuffle(len(l.candidates), func(i, j int) {
				l.candidates[i], l.candidates[j] = l.candidates[j], l.candidates[i]
			})
		}
		n := min(room, len(l.candidates))
		some := l.candidates[:n]
		l.candidates = l.candidates[n:]
		if err := r.take(some); err != nil {
			return err
		}
	}
	return nil
}

// look reads the lane's next page of aggregates.
func (r *relayRun) look(l *lane) error {
	rows := 0
	err := r.query(r.outbox.sql.heads, func(row pgx.CollectableRow) error {
		h := head{kind: l.kind}
		var wait float64 // seconds until its first event may be tried again
		var attempts int
		err := row.Scan(&h.id, &h.lock, &wait, &attempts)
		rows++
		l.from = h.id + "\x01" // the next text in byte order, because none has a zero byte
		if wait <= 0 || l.woken && attempts == 0 {
			l.candidates = append(l.candidates, h)
			return err
		}
		r.waker.Waits(l.kind)
		if due := time.Now().Add(time.Duration(wait * float64(time.Second))); r.due.IsZero() || due.Before(r.due) {
			r.due = due
		}
		return err
	}, l.kind, l.from, headsAtOnce)
	l.ended = rows < headsAtOnce
	return err
}
