package idemhttp

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/idembolt/idem/outbox"
)

const defaultPublishTimeout = 30 * time.Second

// PublisherConfig configures [Publisher]. Only URL is required.
type PublisherConfig struct {
	// URL is the receiver's http or https address, without a user or a password.
	URL string
	// Header is sent with every event, and overrides its headers. Put credentials here.
	Header http.Header
	// Transport sends the requests. The default is [http.DefaultTransport].
	Transport http.RoundTripper
	// Timeout limits one request. The default is 30 seconds.
	Timeout time.Duration
	// TrustNetwork accepts answers that have neither a verified certificate nor an
	// Idempotency-Status header. Set it only where no captive portal can answer, such as in a VPN.
	TrustNetwork bool
}

// Publisher returns a publish function for an [outbox.Relay], or for the relay of idempg. It posts
// each event's payload with the headers of [outbox.Event.MessageHeaders], and with the event's ID
// as its Idempotency-Key. An error of Publisher itself matches [outbox.ErrInvalidConfig].
//
// Only a 2xx from the receiver delivers an event. During an outage, which includes redirects,
// captive portals and rejected credentials, the function returns [outbox.Unavailable], so events
// wait in order and none is parked. It then sends about three requests a minute, whatever the
// backlog, and honours Retry-After up to an hour. An event that the receiver keeps rejecting is
// parked. docs/http-reference.md lists the result of each answer.
//
// A receiver that uses [New] needs the option [Webhook], or it stores a failure and replays it
// until the event is parked. Its retention must exceed the longest outage.
func Publisher(c PublisherConfig) (func(context.Context, outbox.Event) error, error) {
	if c.Timeout < 0 {
		return nil, fmt.Errorf("%w: the publisher's Timeout is negative", outbox.ErrInvalidConfig)
	}
	target, err := newEventTarget(c.URL, c.Header)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", outbox.ErrInvalidConfig, err)
	}
	p := &publisher{
		target:       target,
		transport:    NewTransport(c.Transport),
		timeout:      cmp.Or(c.Timeout, defaultPublishTimeout),
		trustNetwork: c.TrustNetwork,
		pacer:        newPacer(),
	}
	return p.publish, nil
}

type publisher struct {
	target       *eventTarget
	transport    http.RoundTripper // an http.Client would follow redirects, and quote the URL
	timeout      time.Duration
	trustNetwork bool
	pacer        *pacer
}

func (p *publisher) publish(ctx context.Context, e outbox.Event) error {
	isRetry, err := p.pacer.admit(e.ID)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	req, err := p.target.request(ctx, e)
	if err != nil {
		return err
	}
	req.Close = isRetry // HTTP/2 would keep using a connection that has died silently
	return p.pacer.record(e.ID, p.send(req))
}

func (p *publisher) send(req *http.Request) eventVerdict {
	resp, err := p.transport.RoundTrip(req)
	if err != nil {
		return eventVerdict{fate: fateOutage, err: p.target.conceal(err)}
	}
	defer func() { _ = resp.Body.Close() }()
	return judgeAnswer(resp, p.trustNetwork)
}
