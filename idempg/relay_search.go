package idempg

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// headsAtOnce is how many aggregates are looked at with one statement.
	headsAtOnce = 256
	// eventsAtOnce is how many events are read of an aggregate, and bytesAtOnce what those of all aggregates may take that a
	// relay has. One event is read in any case.
	eventsAtOnce = 32
	bytesAtOnce  = 32 << 20
	// shortestPause and longestPause are between two searches that find nothing. The longest is also how long events wait whose
	// relay has died, or whose writer has told nobody.
	shortestPause = 10 * time.Millisecond
	longestPause  = time.Second
)

// search is how a relay finds events: it goes through all aggregates that have some, by name, and begins again. When it has
// found none it asks to be told of new ones, and looks once more.
type search struct {
	after      head   // where the next page begins
	candidates []head // what is left of the last one
	ended      bool   // there is no next page
	found      bool   // something, or there may be something new
	due        time.Time

	listening  bool
	listenLock int64
	pause      time.Duration
}

// head is an aggregate with events that wait.
type head struct {
	kind, id string
	lock     int64
	wait     float64 // seconds until its first event may be tried again
}

// limit is how many aggregates the relay may have: more than workers as long as these get on, so that none of them has to
// wait for the next one.
func (r *relayRun) limit() int {
	if time.Since(r.lastResult) < longestPause {
		return 2 * r.settings.Workers
	}
	return r.settings.Workers
}

// giveBack leaves aggregates to other relays that would have to wait here.
func (r *relayRun) giveBack() {
	for len(r.held) > r.limit() && len(r.ready) > 0 {
		last := len(r.ready) - 1
		a := r.ready[last]
		r.ready = r.ready[:last]
		r.letGo(a)
	}
}

// claim takes aggregates that no other relay has, until it has enough or there are no more.
func (r *relayRun) claim() error {
	for room := r.limit() - len(r.held); room > 0 && !r.anyUnsaid(); room = r.limit() - len(r.held) {
		if len(r.candidates) == 0 {
			if r.ended && !r.found {
				return nil
			}
			if err := r.look(); err != nil {
				return err
			}
		}
		if r.failing { // or every short run would be spent on the same aggregates
			rand.Shuffle(len(r.candidates), func(i, j int) {
				r.candidates[i], r.candidates[j] = r.candidates[j], r.candidates[i]
			})
		}
		n := min(room, len(r.candidates))
		some := r.candidates[:n]
		r.candidates = r.candidates[n:]
		if err := r.take(some); err != nil {
			return err
		}
	}
	return nil
}

// look reads the next page of aggregates.
func (r *relayRun) look() error {
	if r.ended {
		r.ended, r.found, r.due, r.after = false, false, time.Time{}, head{}
		if err := r.exec(r.outbox.sql.sweep, r.id); err != nil {
			return err
		}
	}
	rows := 0
	err := r.query(r.outbox.sql.heads, func(row pgx.CollectableRow) error {
		var h head
		err := row.Scan(&h.kind, &h.id, &h.lock, &h.wait)
		rows++
		r.after = h
		if h.wait <= 0 {
			r.candidates = append(r.candidates, h)
		} else if due := time.Now().Add(time.Duration(h.wait * float64(time.Second))); r.due.IsZero() || due.Before(r.due) {
			r.due = due
		}
		return err
	}, r.after.kind, r.after.id, headsAtOnce)
	r.ended = rows < headsAtOnce
	return err
}

// take locks aggregates and reads their events.
func (r *relayRun) take(some []head) error {
	free := make(map[int64]head, len(some))
	var locks []int64
	for _, h := range some {
		if _, twice := free[h.lock]; !twice && r.held[h.lock] == nil {
			free[h.lock] = h
			locks = append(locks, h.lock)
		}
	}
	if len(locks) == 0 {
		return nil
	}
	var kinds, ids []string
	taken := make(map[[2]string]*aggregate)
	if err := r.query(r.outbox.sql.take, func(row pgx.CollectableRow) error {
		a := &aggregate{lost: r.lost}
		err := row.Scan(&a.lock)
		h := free[a.lock]
		taken[[2]string{h.kind, h.id}] = a
		kinds, ids = append(kinds, h.kind), append(ids, h.id)
		return err
	}, locks); err != nil || len(taken) == 0 {
		return err
	}
	if err := r.query(r.outbox.sql.load, func(row pgx.CollectableRow) error {
		e, err := scanEvent(row)
		if err == nil {
			a := taken[[2]string{e.Event.AggregateType, e.Event.AggregateID}]
			a.events = append(a.events, e)
		}
		return err
	}, kinds, ids, eventsAtOnce, bytesAtOnce/(2*r.settings.Workers), r.inFlight(), r.id); err != nil {
		return err
	}
	for _, a := range taken {
		r.add(a)
	}
	return nil
}

// add has the events of an aggregate published that was taken. An event that a process may have died of is published alone.
func (r *relayRun) add(a *aggregate) {
	r.held[a.lock] = a
	if len(a.events) == 0 { // another relay was faster
		r.letGo(a)
		return
	}
	switch first := &a.events[0]; {
	case first.Err != nil:
		r.park(a, first.Err.Error())
		return
	case first.suspect && r.settings.IsPoison(first.Attempts):
		r.park(a, first.LastError)
		return
	case first.suspect:
		a.events = a.events[:1]
	}
	if i := slices.IndexFunc(a.events[1:], func(e storedEvent) bool { return e.suspect || e.Err != nil }); i >= 0 {
		a.events = a.events[:i+1]
	}
	r.ready = append(r.ready, a)
	r.found = true
	if r.listening { // there is work: writers need not tell
		r.listening = false
		r.freed = append(r.freed, r.listenLock)
	}
	r.pause = 0
}

// wait returns when something has happened, or it is time to look again.
func (r *relayRun) wait(ctx context.Context) error {
	if r.anyUnsaid() {
		return nil
	}
	pause := longestPause
	if len(r.held) < r.limit() {
		if !r.listening {
			if err := r.listen(); err != nil || r.listening {
				return err
			}
			r.pause = min(max(2*r.pause, shortestPause), longestPause)
			pause = r.pause
		}
		if !r.due.IsZero() {
			pause = min(pause, time.Until(r.due))
		}
	}
	waiting, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	if r.results.arrived(cancel) {
		return nil
	}
	for { // all that was heard is one reason to look
		_, err := r.conn.WaitForNotification(waiting)
		if err == nil {
			r.found = true
			cancel()
			continue
		}
		if waiting.Err() == nil {
			return err
		}
		break
	}
	if errors.Is(waiting.Err(), context.DeadlineExceeded) {
		r.found = true
		return r.exec("-- ping") // whether the server is still there
	}
	return nil
}

// listen asks to be told of new events. That is not possible while a transaction is open that has appended some and has told
// nobody, or if another relay listens: then both are told.
func (r *relayRun) listen() error {
	return r.query(r.outbox.sql.listen, func(row pgx.CollectableRow) error {
		err := row.Scan(&r.listening, &r.listenLock)
		r.found = r.found || r.listening
		return err
	})
}
