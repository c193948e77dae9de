package idemhttp_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
)

// TestPublishedEventsArriveOnceAndInOrder, beside the proxy, has the outages with real receivers.

type eventLink func(*http.Request) (*http.Response, error)

func (l eventLink) RoundTrip(r *http.Request) (*http.Response, error) { return l(r) }

func saleEvent(id string) outbox.Event {
	return outbox.Event{ID: id, AggregateType: "sale", AggregateID: id, Type: "Sold", Payload: []byte(`{"cents":1999}`)}
}

// eventSender returns a function that publishes with credentials, and reports what a relay does.
func eventSender(t *testing.T, c idemhttp.PublisherConfig) func(outbox.Event) string {
	c.URL += "/SECRET?token=SECRET"
	c.Header = http.Header{"Authorization": {"Bearer SECRET"}}
	publish, err := idemhttp.Publisher(c)
	require.NoError(t, err)
	return func(e outbox.Event) (result string) {
		outbox.Settings{}.Attempt(t.Context(), publish, e, func(f *outbox.Failure) {
			if f == nil {
				result = "delivered"
				return
			}
			require.NotContains(t, f.Text, "SECRET")
			require.Equal(t, !f.Unavailable, f.Counted)
			require.False(t, outbox.Settings{MaxAttempts: 2}.Parks(f, 1))
			result = "fails"
			if f.Unavailable {
				result = "waits"
			}
		})
		return result
	}
}

func trustedLink(l eventLink) idemhttp.PublisherConfig {
	return idemhttp.PublisherConfig{URL: "http://receiver.test", Transport: l, TrustNetwork: true}
}

func TestPublisherRejectsABadConfig(t *testing.T) {
	const url = "https://receiver.test"
	for _, c := range []idemhttp.PublisherConfig{
		{},
		{URL: "receiver.test/SECRET"},
		{URL: "https://ada:SECRET@receiver.test"},
		{URL: url + "/SECRET\n"},
		{URL: url, Timeout: -1},
		{URL: url, Header: http.Header{"Authorization": {"SECRET\n"}}},
		{URL: url, Header: http.Header{"Authorization: SECRET": nil}},
		{URL: url, Header: http.Header{"Id": {"one for all"}}},
	} {
		_, err := idemhttp.Publisher(c)
		require.ErrorIs(t, err, outbox.ErrInvalidConfig, c)
		require.NotContains(t, err.Error(), "SECRET")
	}
}

// Receivers store these keys, so they must never change.
func TestPublisherKeys(t *testing.T) {
	for id, key := range map[string]string{"sale-1": "sale-1", `a,"b`: `"a,\"b"`, "größe": "c7f28b2b-c193-8963-b01a-3b87f8afd2c1"} {
		var sent http.Header
		send := eventSender(t, trustedLink(func(r *http.Request) (*http.Response, error) {
			sent = r.Header
			return httptest.NewRecorder().Result(), nil
		}))
		require.Equal(t, "delivered", send(saleEvent(id)))
		require.Equal(t, http.Header{
			"Idempotency-Key": {key}, "Id": {id}, "Eventtype": {"Sold"}, "Aggregatetype": {"sale"}, "Aggregateid": {id},
			"Authorization": {"Bearer SECRET"}, "Content-Type": {"application/json"},
		}, sent)
	}
}

func TestPublisherJudgesAnswers(t *testing.T) {
	problem := func(kind, more string) io.Reader { return strings.NewReader(`{"type":"` + kind + `"` + more + `}`) }
	for _, tt := range []struct {
		code   int
		status idemhttp.Status
		body   io.Reader
		want   string
	}{
		{200, idemhttp.StatusReleased, http.NoBody, "fails"},
		{200, idemhttp.StatusExecuted, iotest.ErrReader(io.ErrUnexpectedEOF), "waits"},
		{307, "", http.NoBody, "waits"},
		{400, "", strings.NewReader("SECRET"), "fails"},
		{400, idemhttp.StatusIgnored, problem(idemhttp.ProblemScope, ""), "waits"},
		{400, idemhttp.StatusIgnored, problem(idemhttp.ProblemBodyUnreadable, ""), "waits"},
		{409, idemhttp.StatusInProgress, http.NoBody, "waits"},
		{409, idemhttp.StatusInterrupted, problem(idemhttp.ProblemInterrupted, ""), "fails"},
		{409, idemhttp.StatusInterrupted, problem(idemhttp.ProblemInterrupted, `,"retryable":true`), "waits"},
		{409, idemhttp.StatusReplayed, problem(idemhttp.ProblemResponseNotKept, ""), "delivered"},
		{409, idemhttp.StatusReplayed, problem(idemhttp.ProblemResponseNotKept, `,"original":{"status":500}`), "fails"},
		{423, idemhttp.StatusReleased, http.NoBody, "fails"},
		{503, idemhttp.StatusReplayed, http.NoBody, "fails"},
	} {
		send := eventSender(t, trustedLink(func(*http.Request) (*http.Response, error) {
			header := http.Header{idemhttp.HeaderStatus: {string(tt.status)}}
			return &http.Response{StatusCode: tt.code, Header: header, Body: io.NopCloser(tt.body)}, nil
		}))
		require.Equal(t, tt.want, send(saleEvent("1")), "%d %s", tt.code, tt.status)
	}
}

// A webhook route releases the key of every failure, and its rate limiter may add Retry-After to each.
func TestPublisherFailsARejectedEventDespiteRetryAfter(t *testing.T) {
	for _, code := range []int{http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusLocked} {
		send := eventSender(t, trustedLink(func(*http.Request) (*http.Response, error) {
			header := http.Header{idemhttp.HeaderStatus: {string(idemhttp.StatusReleased)}, "Retry-After": {"3600"}}
			return &http.Response{StatusCode: code, Header: header, Body: http.NoBody}, nil
		}))
		require.Equal(t, "fails", send(saleEvent("1")), code)
	}
}

func TestPublisherTrustsLoopback(t *testing.T) {
	accept := eventLink(func(*http.Request) (*http.Response, error) { return httptest.NewRecorder().Result(), nil })
	for host, want := range map[string]string{
		"127.0.0.1:8086": "delivered", "127.1.2.3": "delivered", "[::1]:80": "delivered", "LocalHost": "delivered",
		"192.0.2.1": "waits", "localhost.test": "waits", "127.0.0.1.test": "waits",
	} {
		send := eventSender(t, idemhttp.PublisherConfig{URL: "http://" + host, Transport: accept})
		require.Equal(t, want, send(saleEvent("1")), host)
	}
}

// Three aggregate types have 24 workers, which here share 64 kbit/s.
func TestPublisherLetsManyUploadsShareASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const uploads, size, bytesPerSecond = 24, 100_000, 8000
		send := eventSender(t, trustedLink(func(r *http.Request) (*http.Response, error) {
			select {
			case <-time.After(uploads * size / bytesPerSecond * time.Second):
				return httptest.NewRecorder().Result(), nil
			case <-r.Context().Done():
				return nil, r.Context().Err()
			}
		}))
		var workers sync.WaitGroup
		var delivered atomic.Int32
		end := time.Now().Add(time.Hour)
		for i := range uploads {
			workers.Go(func() {
				e := saleEvent(strconv.Itoa(i))
				e.Payload = make([]byte, size)
				for ; time.Now().Before(end); time.Sleep(time.Second) {
					if send(e) == "delivered" {
						delivered.Add(1)
						return
					}
				}
			})
		}
		workers.Wait()
		require.EqualValues(t, uploads, delivered.Load())
	})
}

func TestPublisherTrustsOnlyAVerifiedCertificate(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	verified := server.Client().Transport.(*http.Transport)
	// The URL has the certificate's remote name, because loopback needs no certificate.
	verified.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	unchecked, wrongClock := verified.Clone(), verified.Clone()
	unchecked.TLSClientConfig.InsecureSkipVerify = true
	wrongClock.TLSClientConfig.Time = func() time.Time { return time.Now().AddDate(200, 0, 0) }
	for transport, want := range map[*http.Transport]string{verified: "delivered", unchecked: "waits", wrongClock: "waits"} {
		send := eventSender(t, idemhttp.PublisherConfig{URL: "https://example.com", Transport: transport})
		require.Equal(t, want, send(saleEvent("1")))
	}
}

func TestPublisherRetriesOnAConnectionThatItCloses(t *testing.T) {
	var closes []bool
	send := eventSender(t, trustedLink(func(r *http.Request) (*http.Response, error) {
		closes = append(closes, r.Close)
		return nil, fmt.Errorf("%s %v: %w", r.URL, r.Header, context.DeadlineExceeded)
	}))
	require.Equal(t, "waits", send(saleEvent("1")))
	require.Equal(t, "waits", send(saleEvent("1")))
	require.Equal(t, []bool{false, true}, closes)
}

func TestPublisherKeepsAConnectionUntilAnOutageLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closes []bool
		send := eventSender(t, trustedLink(func(r *http.Request) (*http.Response, error) {
			closes = append(closes, r.Close)
			return &http.Response{StatusCode: http.StatusTooManyRequests, Body: http.NoBody}, nil
		}))
		for _, pause := range []time.Duration{0, time.Second, time.Minute} {
			time.Sleep(pause)
			require.Equal(t, "waits", send(saleEvent("1")))
		}
		require.Equal(t, []bool{false, false, true}, closes)
	})
}

func TestPublisherTimeout(t *testing.T) {
	const short, long = 30 * time.Second, 180 * time.Second
	for _, tt := range []struct {
		earlier       string
		timeout, want time.Duration
	}{
		{"hangs", 0, short},
		{"hangs hangs", 0, long},
		{"hangs hangs", short, short},
		{"hangs arrives hangs", 0, short},
		{"hangs hangs arrives", 0, short},
		{"hangs small hangs small", 0, long},
		{"hangs hangs pause", 0, short},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got time.Duration
			config := trustedLink(func(r *http.Request) (*http.Response, error) {
				deadline, _ := r.Context().Deadline()
				got = time.Until(deadline)
				if r.Header.Get("id") == "hangs" {
					<-r.Context().Done()
					return nil, r.Context().Err()
				}
				return httptest.NewRecorder().Result(), nil
			})
			config.Timeout = tt.timeout
			send := eventSender(t, config)
			for step := range strings.FieldsSeq(tt.earlier + " arrives") {
				e := saleEvent(step)
				if step != "small" {
					e.Payload = make([]byte, 100_000)
				}
				if step == "pause" {
					time.Sleep(time.Hour)
				} else {
					send(e)
				}
			}
			require.Equal(t, tt.want, got, tt.earlier)
		})
	}
}

func TestPublisherPacesAnHourOffline(t *testing.T) {
	const date = "Fri, 01 Jan 2027 10:00:00 GMT" // the simulated clock shows 2000
	for _, tt := range []struct {
		code         int
		retryAfter   string
		events       int
		fewest, most int
	}{
		{503, "", 1, 90, 300},
		{503, "", 300, 180, 290}, // leaves room for the requests of eight workers that fail together
		{503, "600", 1, 6, 6},
		{503, "600", 50, 6, 20},
		{429, "600", 50, 6, 6},
		{429, "Fri, 01 Jan 2027 10:10:00 GMT", 50, 6, 6},
		{429, "99999999999999999999", 50, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests, code := 0, tt.code
			send := eventSender(t, trustedLink(func(*http.Request) (*http.Response, error) {
				requests++
				header := http.Header{"Retry-After": {tt.retryAfter}, "Date": {date}}
				return &http.Response{StatusCode: code, Header: header, Body: http.NoBody}, nil
			}))
			for range 720 {
				for id := range tt.events {
					require.Equal(t, "waits", send(saleEvent(strconv.Itoa(id))))
				}
				time.Sleep(5 * time.Second)
			}
			require.GreaterOrEqual(t, requests, tt.fewest, tt)
			require.LessOrEqual(t, requests, tt.most, tt)
			code = http.StatusOK
			time.Sleep(time.Minute) // the relay's back-off can take the other two
			require.Equal(t, "delivered", send(saleEvent("0")), tt)
		})
	}
}

func TestPublisherBlamesAnEventFor500WhileOthersArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		send := eventSender(t, trustedLink(func(r *http.Request) (*http.Response, error) {
			time.Sleep(time.Millisecond)
			code, err := strconv.Atoi(r.Header.Get("id"))
			return &http.Response{StatusCode: code, Body: http.NoBody}, err
		}))
		for _, evidence := range []func(){func() {}, func() { send(saleEvent("200")) }, func() { time.Sleep(time.Hour) }} {
			evidence()
			require.Equal(t, "fails", send(saleEvent("500")))
			require.Equal(t, "waits", send(saleEvent("500")))
		}
	})
}

func ExamplePublisher() {
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		fmt.Println("received", r.Header.Get("eventType"), "of", r.Header.Get("aggregateid"))
	}))
	defer receiver.Close()

	publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{
		URL:       receiver.URL + "/events",
		Transport: receiver.Client().Transport, // trusts the certificate of this receiver
	})
	if err != nil {
		panic(err)
	}

	// A program passes publish to outbox.NewRelay, which calls it for each event.
	event, err := outbox.Event{AggregateType: "till", AggregateID: "till-1", Type: "Sold"}.Complete(time.Now())
	if err != nil {
		panic(err)
	}
	fmt.Println(publish(context.Background(), event))
	// Output:
	// received Sold of till-1
	// <nil>
}
