package idempg

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem/internal/core/relaying"
)

const (
	// headsAtOnce is how many aggregates are looked at with one statement.
	headsAtOnce = 256
	// eventsAtOnce is how many events are read of an aggregate, and bytesAtOnce what those of all aggregates of one type may take
	// that a relay has. One event is read in any case.
	eventsAtOnce = 32
	bytesAtOnce  = 32 << 20
	// shortestPause and longestPause are between two searches that find nothing. The longest is also how long events wait whose
	// relay has died, or whose writer has told nobody.
	shortestPause = 10 * time.Millisecond
	longestPause  = time.Second
	// surveyGap is how long the events of a new type may stay unnoticed while others have a backlog.
	surveyGap = 100 * time.Millisecond
)

// search is how a relay finds events: it goes through the aggregates of each type that has some, and begins again. When it has
// found none it asks to be told of new ones, and looks once more.
type search struct {
	lanes      map[string]*lane // by aggregate type
	nextSurvey time.Time        // while lanes remain; zero once one has ended
	found      bool             // something, or there may be something new
	due        time.Time

	listening  bool
	listenLock int64
	pause      time.Duration
}

// head is an aggregate with events that wait.
type head struct {
	kind, id string
	lock     int64
}

// room is how many more aggregates of a type the relay may have. It is negative if there are too many.
func (r *relayRun) room(kind string) int {
	return min(r.limit(r.settings.Workers)-r.heldOf[kind], r.totalRoom())
}

func (r *relayRun) totalRoom() int {
	return r.limit(relaying.TotalWorkers(r.settings.Workers)) - len(r.held)
}

// limit is how many aggregates the relay may have for so many workers: more as long as these get on, so that none of them has to
// wait for the next one.
func (r *relayRun) limit(workers int) int {
	if time.Since(r.lastResult) < longestPause {
		return 2 * workers
	}
	return workers
}

// giveBack leaves aggregates to other relays that would have to wait here.
func (r *relayRun) giveBack() {
	for i, a := range slices.Backward(r.ready) {
		if r.room(a.kind) < 0 {
			r.ready = slices.Delete(r.ready, i, i+1)
			r.letGo(a)
		}
	}
}

// claim takes aggregates that no other relay has, until it has enough or there are no more.
func (r *relayRun) claim() error {
	for surveyed := false; ; surveyed = true {
		for _, l := range r.lanes {
			if err := r.follow(l); err != nil {
				return err
			}
		}
		// A lane that remains waits for workers, and a survey for each of its results would slow it.
		busy := len(r.lanes) > 0 && (surveyed || time.Now().Before(r.nextSurvey))
		if !r.found || busy || r.anyUnsaid() || r.totalRoom() <= 0 {
			return nil
		}
		if err := r.survey(); err != nil {
			return err
		}
	}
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
		a.kind, a.id = h.kind, h.id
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
	r.heldOf.add(a.kind, 1)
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
	if r.totalRoom() > 0 {
		if !r.listening && len(r.lanes) == 0 { // while there is a backlog, writers need not tell
			if err := r.listen(); err != nil || r.listening {
				return err
			}
		}
		if !r.listening {
			r.pause = min(max(2*r.pause, shortestPause), longestPause)
			pause = r.pause
		}
		switch {
		case r.found: // a survey was postponed
			pause = max(time.Until(r.nextSurvey), shortestPause)
		case !r.due.IsZero():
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
