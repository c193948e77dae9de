package proxy

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
)

// linkFault answers a request in place of the receiver, or passes it on.
type linkFault func(r *http.Request, receiver http.RoundTripper) (*http.Response, error)

func failWith(err error) linkFault {
	return func(*http.Request, http.RoundTripper) (*http.Response, error) { return nil, err }
}

func silence(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func portal(status int) linkFault {
	return func(*http.Request, http.RoundTripper) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.Header().Set("Location", "/login")
		w.WriteHeader(status)
		return w.Result(), nil
	}
}

// gateway answers with the receiver's certificate.
func gateway(status int) linkFault {
	return func(*http.Request, http.RoundTripper) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: http.NoBody, TLS: verifiedTLS}, nil
	}
}

func loseAnswer(r *http.Request, receiver http.RoundTripper) (*http.Response, error) {
	resp, err := receiver.RoundTrip(r)
	if err == nil {
		_ = resp.Body.Close()
	}
	return nil, io.ErrUnexpectedEOF
}

// uplinkCase is a fault that lasts an hour.
type uplinkCase struct {
	link      linkFault
	status    int           // of the handler, which then has no effect
	delay     time.Duration // of the handler
	header    string        // of the bad event
	one       bool          // only the bad event is affected
	parks     bool
	powerCuts int
}

func uplinkCases() map[string]uplinkCase {
	cases := map[string]uplinkCase{
		"no DNS":               {link: failWith(&net.DNSError{IsNotFound: true})},
		"refused":              {link: failWith(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})},
		"silence":              {link: silence},
		"wrong clock":          {link: failWith(x509.CertificateInvalidError{Reason: x509.Expired})},
		"portal 200":           {link: portal(http.StatusOK)},
		"portal 302":           {link: portal(http.StatusFound)},
		"lost answers":         {link: loseAnswer},
		"in progress":          {delay: 20 * time.Second},
		"broken handler":       {status: http.StatusInternalServerError},
		"power cuts":           {link: failWith(os.ErrDeadlineExceeded), powerCuts: 14},
		"one is rejected":      {one: true, status: http.StatusUnprocessableEntity, parks: true},
		"one has a bad header": {one: true, header: "a\nb", parks: true},
		"one gets 503":         {one: true, status: http.StatusServiceUnavailable},
		"one hangs":            {one: true, link: silence},
	}
	for _, status := range []int{401, 403, 404, 408, 429, 502, 503, 504} {
		cases[strconv.Itoa(status)] = uplinkCase{link: gateway(status)}
	}
	return cases
}

// The bad event is the first of the first aggregate.
const (
	uplinkAggregates = 2
	badEvent         = "0-a"
)

const uplinkTimeout = 15 * time.Second

// device is a program that forwards its outbox.
type device struct {
	guard  *idem.Guard
	store  *idem.BoltStore
	events *outbox.Outbox
	cut    func() // closes the store under the relay, which leaves its marks as a power cut does
}

func bootDevice(t *testing.T, path string, link http.RoundTripper, timeout time.Duration) (d device) {
	var err error
	d.guard, err = idem.Open(path)
	require.NoError(t, err)
	d.store, err = d.guard.BoltStore()
	require.NoError(t, err)
	d.events, err = outbox.New(d.store)
	require.NoError(t, err)
	publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{
		URL: "http://receiver.test/events", Transport: link, Timeout: timeout,
	})
	require.NoError(t, err)
	relay, err := outbox.NewRelay(d.events, publish, outbox.WithGrace(0))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	d.cut = func() {
		synctest.Wait()
		require.NoError(t, d.guard.Close())
		stop()
		require.ErrorIs(t, <-ended, idem.ErrClosed)
	}
	return d
}

// sell appends the events a, b and c of each aggregate.
func (d device) sell(t *testing.T, badHeader string) {
	var events []outbox.Event
	for _, step := range []string{"a", "b", "c"} {
		for aggregate := range uplinkAggregates {
			events = append(events, outbox.Event{
				ID: fmt.Sprint(aggregate, "-", step), AggregateType: "sale", AggregateID: strconv.Itoa(aggregate),
				Type: "Sold", Payload: []byte(step),
			})
		}
	}
	events[0].Headers = map[string]string{"note": badHeader}
	d.append(t, events)
}

func (d device) append(t *testing.T, events []outbox.Event) {
	require.NoError(t, d.store.Update(t.Context(), func(tx *idem.Tx) error { return d.events.Append(tx, events...) }))
}

func (c uplinkCase) run(t *testing.T, start startReceiver) {
	end := time.Now().Add(time.Hour)
	affects := func(r *http.Request) bool {
		return time.Now().Before(end) && (!c.one || r.Header.Get("id") == badEvent)
	}
	books := &bookings{byAggregate: map[string]string{}}
	receiver := start(t, func(r *http.Request) int {
		if affects(r) && c.status != 0 {
			return c.status
		}
		time.Sleep(c.delay)
		return books.add(r)
	})
	var requests atomic.Int32
	link := uplink(func(r *http.Request) (*http.Response, error) {
		requests.Add(1)
		if affects(r) && c.link != nil {
			return c.link(r, receiver)
		}
		return receiver.RoundTrip(r)
	})

	path := filepath.Join(t.TempDir(), "device.db")
	d := bootDevice(t, path, link, uplinkTimeout)
	defer func() { d.cut() }()
	d.sell(t, c.header)
	time.Sleep(time.Second)
	if c.one {
		require.Equal(t, map[string]string{"1": "abc"}, books.all(), "the other aggregate continues")
	}
	for range c.powerCuts {
		d.cut()
		d = bootDevice(t, path, link, uplinkTimeout)
	}
	time.Sleep(time.Until(end))
	require.LessOrEqual(t, requests.Load(), int32(300))

	synctest.Sleep(3 * time.Minute)
	want, parked := map[string]string{"0": "abc", "1": "abc"}, 0
	if c.parks {
		want["0"], parked = "bc", 1
	}
	require.Equal(t, want, books.all())
	stats, err := d.events.Stats(t.Context())
	require.NoError(t, err)
	require.Zero(t, stats.Depth)
	require.EqualValues(t, parked, stats.Parked)
}

// The test is in this package because only it can reach all three receivers.
func TestPublishedEventsArriveOnceAndInOrder(t *testing.T) {
	t.Parallel()
	for receiver, start := range map[string]startReceiver{"idemhttp": startMiddleware, "proxy": startWebhookRoute, "inbox": startInbox} {
		cases := limitedLinkCases()
		for name, c := range uplinkCases() {
			cases[name] = c.run
		}
		for name, run := range cases {
			t.Run(receiver+"/"+name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { run(t, start) })
			})
		}
	}
}
