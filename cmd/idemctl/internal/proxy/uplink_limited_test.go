package proxy

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/outbox"
)

// limitedLinkCases are the rows in which the link works, but has little capacity or time.
func limitedLinkCases() map[string]func(*testing.T, startReceiver) {
	cases := map[string]func(*testing.T, startReceiver){"cron behind waiting events": flushBehindWaitingEvents}
	for _, kbits := range []int{64, 256, 10_000} {
		for _, size := range []int{1000, 200_000, 1_000_000} {
			cases[fmt.Sprintf("%d bytes at %d kbit", size, kbits)] = func(t *testing.T, start startReceiver) {
				sendOverSlowLink(t, start, kbits, size)
			}
		}
	}
	return cases
}

// backlog returns one event for each of so many aggregates, and the bookings that they make.
func backlog(prefix string, count, size int) (events []outbox.Event, booked map[string]string) {
	booked = map[string]string{}
	payload := strings.Repeat("x", size)
	for n := range count {
		id := fmt.Sprint(prefix, n)
		events = append(events, outbox.Event{ID: id, AggregateType: "sale", AggregateID: id, Type: "Sold", Payload: []byte(payload)})
		booked[id] = payload
	}
	return events, booked
}

// slowLink lets uploads take turns, a packet at a time.
type slowLink struct {
	receiver http.RoundTripper
	perByte  time.Duration

	mu   sync.Mutex
	free time.Time // when the queued packets have left
	sent int
}

func (l *slowLink) RoundTrip(r *http.Request) (*http.Response, error) {
	const packet = 4000
	for left := int(r.ContentLength); left > 0; left -= packet {
		if !retry.Sleep(r.Context(), l.queue(min(left, packet))) {
			return nil, io.ErrUnexpectedEOF
		}
	}
	return l.receiver.RoundTrip(r)
}

func (l *slowLink) queue(bytes int) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait = max(time.Until(l.free), 0) + time.Duration(bytes)*l.perByte
	l.free = time.Now().Add(wait)
	l.sent += bytes
	return wait
}

func sendOverSlowLink(t *testing.T, start startReceiver, kbits, size int) {
	const count = 16
	books := &bookings{byAggregate: map[string]string{}}
	link := &slowLink{receiver: start(t, books.add), perByte: 8 * time.Millisecond / time.Duration(kbits)}
	events, want := backlog("", count, size)
	d := bootDevice(t, filepath.Join(t.TempDir(), "device.db"), link, 0)
	d.append(t, events)
	time.Sleep(time.Duration(count*size)*link.perByte + 2*time.Minute)
	d.cut()
	require.True(t, maps.Equal(want, books.all()), "%d of %d events are booked", len(books.all()), count)
	wasted := time.Duration(link.sent-count*size) * link.perByte
	require.Less(t, wasted, 70*time.Second, "only two rounds may time out")
}

// A flush reaches a given event with a chance of more than a quarter, so a hundred miss none.
func flushBehindWaitingEvents(t *testing.T, start startReceiver) {
	books := &bookings{byAggregate: map[string]string{}}
	link := start(t, func(r *http.Request) int {
		if strings.HasPrefix(r.Header.Get("id"), "waits") {
			return http.StatusNotFound
		}
		return books.add(r)
	})
	waiting, _ := backlog("waits", 30, 1)
	good, want := backlog("good", 5, 1)
	store, err := receiverGuard(t).BoltStore()
	require.NoError(t, err)
	events, err := outbox.New(store)
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error { return events.Append(tx, append(waiting, good...)...) }))

	for flushes := 0; len(books.all()) < len(want); flushes++ {
		require.Less(t, flushes, 100)
		publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{URL: "http://receiver.test/events", Transport: link})
		require.NoError(t, err)
		relay, err := outbox.NewRelay(events, publish, outbox.WithGrace(0), outbox.WithBackoff(time.Minute, time.Minute))
		require.NoError(t, err)
		ctx, stop := context.WithTimeout(t.Context(), 3*time.Second)
		require.NoError(t, relay.Run(ctx))
		stop()
	}
	require.Equal(t, want, books.all())
	stats, err := events.Stats(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, len(waiting), stats.Depth)
}
