package outbox

import "fmt"

// mostRecounted keeps the tests with thousands of aggregates from taking quadratic time.
const mostRecounted = 200

func init() { afterStep = (*session).recount }

// recount panics if the window's counts differ from what its aggregates have. Every test of this
// package calls it after each step of its relays.
func (s *session) recount() {
	if len(s.aggregates) > mostRecounted {
		return
	}
	type counts struct{ held, bytes, loaded, vacated int }
	want := counts{loaded: len(s.removed)}
	for _, a := range s.aggregates {
		bytes := 0
		for _, e := range a.queue {
			bytes += e.size
		}
		if bytes != a.bytes || a.unmarked < 0 {
			panic(fmt.Sprintf("an aggregate counts %d bytes of %d, and %d unmarked events", a.bytes, bytes, a.unmarked))
		}
		want.held += a.unmarked
		if a.bare {
			want.vacated++
		} else {
			want.held += len(a.queue)
		}
		want.bytes += bytes
		want.loaded += a.unmarked + len(a.queue)
	}
	if got := (counts{s.held, s.heldBytes, len(s.loaded), s.vacated}); got != want {
		panic(fmt.Sprintf("the window counts %+v, but has %+v", got, want))
	}
}
