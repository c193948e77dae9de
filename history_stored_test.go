package idem

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// storedHour returns what a commit stores for the events of one hour.
func storedHour(events ...Event) []byte {
	var counts eventCounts
	for _, e := range events {
		counts.record(e, time.Unix(0, 0))
	}
	return counts.Take(true).Hours[0]
}

// routeEvent spells out a route's fact as the admin API receives it.
func routeEvent(route string, kind EventKind) Event {
	return Event{Kind: kind, Key: Key{Scope: "idem.route", ID: fmt.Sprintf(`%q"id"`, route)}}
}

func TestStoredHourWithRoutes(t *testing.T) {
	t.Parallel()
	order := Key{Scope: "order", ID: "7"}
	first := storedHour(
		Event{Kind: EventExecuted, Key: order, Ran: time.Second},
		Event{Kind: EventFailed, Key: order, Err: context.DeadlineExceeded},
		Event{Kind: EventRejected, Key: Key{Scope: "a b"}, Reason: RejectCharset},
		routeEvent("/a", 10), routeEvent("/a", 10),
		routeEvent("/b", 10), routeEvent("/b", 6), routeEvent("/b", 10),
		routeEvent("/b", 1), routeEvent("/b", 2), routeEvent("/b", 3), routeEvent("/b", 4), routeEvent("/b", 12),
	)
	const (
		routeB = "\x09" + `/"/b""id"` + "\x07\x81\x01\x82\x01\x83\x01\x84\x01\x86\x01\x8a\x01\x8c\x01" + "\x00\x00\x00"
		scopes = "\x05order" + "\x02\x01\x01\x07\x01" + "\x00" + "\x01\x07timeout\x01" + "\x01\x32\x01" +
			"\x01*" + "\x01\x0a\x01" + "\x01\x07charset\x01" + "\x00\x00"
	)
	require.Equal(t, "\x01"+routeB+"\x09"+`/"/a""id"`+"\x01\x8a\x02\x00\x00\x00"+scopes, string(first))

	sum := new(eventCounts).AddHour(first, storedHour(routeEvent("/a", 6)))
	require.Equal(t, "\x01"+routeB+"\x09"+`/"/a""id"`+"\x01\x86\x01\x00\x00\x00"+scopes, string(sum),
		"a request that passes discards the earlier bad signatures")
}

// TestStoredCrowdedHour fixes which scopes, routes and reasons an hour keeps if not all have room.
func TestStoredCrowdedHour(t *testing.T) {
	t.Parallel()
	var events []Event
	for i := range 20_000 {
		kind := EventKinds()[i*i%13%eventKinds]
		failure := &FailedError{Record: Record{ErrorNames: []string{fmt.Sprint("e", i%11)}}}
		events = append(events, routeEvent(fmt.Sprint("/", i%311), EventKinds()[i%eventKinds]), Event{
			Kind: EventKinds()[(int(kind)+i/7)%eventKinds], Key: Key{Scope: fmt.Sprint("s", i%257), ID: "k"},
			Count: i % 5, Reason: RejectFormat, Ran: time.Duration(i%3) * time.Second, Err: failure,
		})
	}
	events = append(events, Event{Kind: EventUnprotected, Key: Key{Scope: UnroutedScope, ID: "POST /"}})
	first := storedHour(events...)
	sum := new(eventCounts).AddHour(first, storedHour(events[777:9000]...))
	require.Equal(t, "21ede1a2a41b50a4837c097561b8c5fed0cb43dc444b4e3be0b66130c3f135fc",
		fmt.Sprintf("%x", sha256.Sum256(append(first, sum...))))
}
