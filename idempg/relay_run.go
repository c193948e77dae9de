package idempg

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/relaying"
	"github.com/idembolt/idem/outbox"
)

// relayRun is one Run of a relay. Its loop owns all of it but for the results, and is alone on the connection. While that
// lasts it holds a lock on every aggregate whose events the relay has.
type relayRun struct {
	*Relay
	publishing context.Context
	cut        context.CancelFunc // ends publishing
	stopping   <-chan struct{}
	results    results

	conn *pgx.Conn     // nil while there is none
	lost chan struct{} // closed when the connection has ended, and the locks with it
	id   int64         // of the relay in the table of relays; another one for each connection

	held    map[int64]*aggregate // by the number of its lock
	ready   []*aggregate         // of these the ones that no worker has
	busy    int                  // workers
	suspect *aggregate           // whose event a process has died of, perhaps; a worker has it

	heldOf, busyOf typeCounts

	waker   *relaying.Waker
	wakeUps map[string]time.Time // by aggregate type: from when a pass disregards back-offs

	lastResult time.Time
	failing    bool // the last publish has failed

	unsaid
	search
	nextExpiry time.Time
}

// typeCounts counts aggregates by their type.
type typeCounts map[string]int

func (c typeCounts) add(kind string, n int) {
	if c[kind] += n; c[kind] == 0 {
		delete(c, kind)
	}
}

// unsaid is what has happened and is not yet in the database.
type unsaid struct {
	published []int64
	failures  []failure
	failed    int64
	freed     []int64 // locks to give back afterwards
}

type failure struct {
	number            int64
	id                string
	attempts, outages int
	text              string
	since             time.Time // of the event's first failure
	pause             time.Duration
	parked            bool
}

// failureOf returns what is stored of an event's failures.
func failureOf(e *storedEvent) failure {
	return failure{number: int64(e.Number), id: e.Event.ID, attempts: e.Attempts, outages: e.outages, text: e.LastError, since: e.FailingSince}
}

// aggregate is one whose events the relay has.
type aggregate struct {
	kind, id string
	lock     int64
	lost     <-chan struct{}
	events   []storedEvent // that are not yet done, in order
}

// result is how the publish of an aggregate's first event has ended.
type result struct {
	of      *aggregate
	failure *outbox.Failure // nil if it has succeeded
	last    bool            // the worker has no further one
}

func newRelayRun(r *Relay, stopping <-chan struct{}) *relayRun {
	return &relayRun{
		Relay: r, stopping: stopping, held: make(map[int64]*aggregate), heldOf: typeCounts{}, busyOf: typeCounts{},
		waker: relaying.NewWaker(r.settings.Backoff, r.settings.MaxBackoff), wakeUps: make(map[string]time.Time),
	}
}

// round writes down what has happened, looks for events, has them published and waits for something to happen.
func (r *relayRun) round(ctx context.Context) error {
	if isClosed(r.outbox.store.closed) {
		return idem.ErrClosed
	}
	r.takeResults()
	r.giveBack()
	if err := r.settle(); err != nil {
		return err
	}
	if err := r.expire(); err != nil {
		return err
	}
	if err := r.claim(); err != nil {
		return err
	}
	if err := r.dispatch(); err != nil {
		return err
	}
	return r.wait(ctx)
}

// dispatch keeps the workers busy.
func (r *relayRun) dispatch() error {
	for r.busy < relaying.TotalWorkers(r.settings.Workers) {
		i := slices.IndexFunc(r.ready, func(a *aggregate) bool {
			return r.busyOf[a.kind] < r.settings.Workers && (r.suspect == nil || !a.events[0].suspect)
		})
		if i < 0 {
			return nil
		}
		a := r.ready[i]
		if a.events[0].suspect {
			// Its attempt is counted before it fails: if the process dies of it nobody can.
			cause := encodeCause("the process ended while it was published", cmp.Or(a.events[0].FailingSince, r.outbox.store.Now()))
			if err := r.exec(r.outbox.sql.suspect, int64(a.events[0].Number), cause); err != nil {
				return err
			}
			r.suspect = a
		}
		r.ready = slices.Delete(r.ready, i, i+1)
		r.busy++
		r.busyOf.add(a.kind, 1)
		go r.publishAll(a, a.events)
	}
	return nil
}

// publishAll is a worker. It goes on as long as nobody else can have the aggregate.
func (r *relayRun) publishAll(a *aggregate, events []storedEvent) {
	for last := false; !last; events = events[1:] {
		r.settings.Attempt(r.publishing, r.publish, events[0].Event, func(f *outbox.Failure) {
			last = f != nil || len(events) == 1 || isClosed(a.lost) || isClosed(r.stopping)
			r.results.add(result{a, f, last})
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (r *relayRun) takeResults() {
	for _, res := range r.results.take() {
		r.lastResult, r.failing = time.Now(), res.failure != nil
		a := res.of
		f := failureOf(&a.events[0])
		switch {
		case res.failure == nil:
			r.published = append(r.published, f.number)
			r.wakeBacklog(a.kind)
		case r.publishing.Err() != nil: // it was told to give up
			r.failures = append(r.failures, f)
		default:
			count := &f.outages
			if res.failure.Counted {
				count = &f.attempts
			}
			f.pause = r.settings.Backoff(*count)
			*count++
			f.text, f.parked = res.failure.Text, r.settings.Parks(res.failure, f.attempts)
			f.since = cmp.Or(f.since, r.outbox.store.Now())
			r.failures = append(r.failures, f)
			if !res.failure.Unavailable {
				r.failed++
			}
		}
		a.events = a.events[1:]
		if res.last {
			r.busy--
			r.busyOf.add(a.kind, -1)
			r.letGo(a)
		}
	}
}

// park moves an aggregate's first event out of the way without another attempt.
func (r *relayRun) park(a *aggregate, text string) {
	f := failureOf(&a.events[0])
	f.text, f.parked = text, true
	r.failures = append(r.failures, f)
	r.letGo(a)
}

// letGo gives an aggregate back. It may have more events.
func (r *relayRun) letGo(a *aggregate) {
	if r.suspect == a {
		r.suspect = nil
	}
	a.events = nil
	delete(r.held, a.lock)
	r.heldOf.add(a.kind, -1)
	r.found = true
	if !isClosed(a.lost) {
		r.freed = append(r.freed, a.lock)
	}
}

// results are on their way from the workers to the loop.
type results struct {
	mu        sync.Mutex
	list      []result
	interrupt context.CancelFunc // of the loop's wait
}

func (q *results) add(res result) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = append(q.list, res)
	if q.interrupt != nil {
		q.interrupt()
	}
}

// arrived reports whether there are results. If not, interrupt is called as soon as there are.
func (q *results) arrived(interrupt context.CancelFunc) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.interrupt = interrupt
	return len(q.list) > 0
}

func (q *results) take() []result {
	q.mu.Lock()
	defer q.mu.Unlock()
	list := q.list
	q.list, q.interrupt = nil, nil
	return list
}
