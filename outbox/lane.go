package outbox

import (
	"math/rand/v2"
	"time"
)

// stallAfter is how long a lane may deliver nothing before it gives up its room in a scarce window.
const stallAfter = time.Second

// lane has the workers of one aggregate type, so that a receiver that hangs delays no other type.
// It exists while it has aggregates.
type lane struct {
	ready     []*aggregate
	flying    map[*aggregate]struct{}
	delivered time.Time // when it last did, or else when it began
	keeping   bool      // some of its aggregates may not be bare
}

// laneName puts all types into one lane if there is only one worker, which then takes the
// aggregates in the order in which they became ready.
func (s *session) laneName(a *aggregate) string {
	if s.totalWorkers == 1 {
		return ""
	}
	return a.name.kind
}

func (s *session) laneOf(a *aggregate) *lane {
	name := s.laneName(a)
	l := s.lanes[name]
	if l == nil {
		l = &lane{flying: make(map[*aggregate]struct{}), delivered: time.Now()}
		s.lanes[name] = l
	}
	return l
}

// next removes the first ready aggregate, or a random one.
func (l *lane) next(random bool) *aggregate {
	if random {
		i := rand.N(len(l.ready))
		l.ready[0], l.ready[i] = l.ready[i], l.ready[0]
	}
	a := l.ready[0]
	l.ready[0] = nil
	l.ready = l.ready[1:]
	return a
}

func (l *lane) stalled() bool { return len(l.flying) > 0 && time.Since(l.delivered) >= stallAfter }

// stripStalled takes the room of stalled lanes, so that the window can move on to other types. It
// reports whether another lane has aggregates that wait for a worker.
func (s *session) stripStalled() (backlog bool) {
	for _, l := range s.lanes {
		switch {
		case !l.stalled():
			backlog = backlog || len(l.ready) > 0
			if s.stallCheck == nil {
				s.stallCheck = time.After(stallAfter)
			}
		case l.keeping:
			l.keeping = false
			for _, a := range l.ready {
				s.strip(a)
			}
			for a := range l.flying {
				s.strip(a)
			}
		}
	}
	return backlog
}
