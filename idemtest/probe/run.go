package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// prober is one call of Run.
type prober struct {
	config    Config
	transport *http.Transport
	requests  atomic.Int64

	// What the first two requests have shown.
	first  intent
	answer answer        // to first
	usual  time.Duration // how long an answer takes
	unit   int64         // how far one request moves Effects
	varies bool          // the answers to two keys differ
	tells  bool          // they differ in more than an echo of the request, so that equal ones mean a repeat
}

// Run makes the checks one after the other. It returns an error, with what was found until then, where nothing can be told:
// the configuration is wrong, the service cannot be reached or refuses the request as such, Effects does not count it, or ctx
// has ended. Faults of the service are no errors: they are in the report.
func Run(ctx context.Context, c Config) (*Report, error) {
	report := &Report{Checks: []Result{}}
	c, err := c.complete()
	if err != nil {
		return report, err
	}
	if c.Handler != nil {
		address, stop, err := serve(ctx, c.Handler)
		if err != nil {
			return report, err
		}
		defer stop()
		c.Request.URL = at(address, c.Request.URL)
	}
	p := &prober{config: c, transport: newTransport(c)}
	defer p.transport.CloseIdleConnections()
	report.Target, report.Counted = c.target(), c.Effects != nil
	defer func() { report.Requests = p.requests.Load() }()
	if err := p.learn(ctx); err != nil {
		return report, err
	}
	for _, check := range checks() {
		if !c.wants(check.name) {
			continue
		}
		result, err := p.make(ctx, check)
		if err != nil {
			return report, fmt.Errorf("check %s: %w", check.name, err)
		}
		report.Checks = append(report.Checks, result)
	}
	return report, nil
}

// newTransport uses a connection once: net/http sends a request again by itself only where a connection was used before.
func newTransport(c Config) *http.Transport {
	var protocols http.Protocols
	protocols.SetHTTP1(true) // with HTTP/2 many requests would share a connection
	return &http.Transport{
		TLSClientConfig: c.TLS, Protocols: &protocols, DisableKeepAlives: true, DisableCompression: true,
		TLSHandshakeTimeout: c.Timeout, MaxResponseHeaderBytes: mostBody,
	}
}

// make makes one check.
func (p *prober) make(ctx context.Context, one check) (Result, error) {
	result := Result{Check: one.name, Sent: one.sent(&p.config), Draft: one.draft, Stripe: one.stripe}
	if lacks := one.lacks(&p.config); lacks != "" {
		result.Verdict, result.Saw = Skipped, lacks
		return result, nil
	}
	if p.config.OnCheck != nil {
		p.config.OnCheck(one.name)
	}
	var f finding
	err := one.run(ctx, p, &f)
	if err == nil {
		err = context.Cause(ctx)
	}
	result.Verdict, result.Saw, result.Advice = f.verdict, f.saw, f.advice
	return result, err
}

// learn sends two new things to be done, and learns how the service answers.
func (p *prober) learn(ctx context.Context) error {
	var answers [2]answer
	intents := [2]intent{p.intend(), p.intend()}
	for i, in := range intents {
		done, err := p.counting(ctx, func() { answers[i] = p.send(ctx, in) })
		a := answers[i]
		switch {
		case err != nil:
			return err
		case context.Cause(ctx) != nil:
			return context.Cause(ctx)
		case a.status == 0:
			return fmt.Errorf("the service did not answer: %w", a.err)
		case !a.done() && i == 0:
			return fmt.Errorf("the service answers %d to the request as it is: give one that succeeds", a.status)
		case !a.done():
			return fmt.Errorf("the service answers %d to the same content under a second key: put %s where it must be new, such as in the number of an order", a.status, New)
		case i == 0:
			p.first, p.answer, p.usual, p.unit = in, a, a.took, done
		}
		if p.config.Effects != nil && done < 1 {
			return errors.New("the service has done the work, and the count of effects did not grow: it counts something else, or it is asked too early (Settle)")
		}
		if done != p.unit {
			return fmt.Errorf("the count of effects grew by %d for one request and by %d for the next one: another client uses the service, or the count is read too early (Settle)", p.unit, done)
		}
	}
	p.varies = !p.compare(answers[0], answers[1]).none()
	withoutEcho := answers[1].replacing(intents[1].value, p.first.value).replacing(intents[1].key(), p.first.key())
	p.tells = !p.compare(answers[0], withoutEcho).none()
	return nil
}

// counting returns how far the effects have grown while f ran. Without Config.Effects it is 0.
func (p *prober) counting(ctx context.Context, f func()) (int64, error) {
	if p.config.Effects == nil {
		f()
		return 0, nil
	}
	before, err := p.config.Effects(ctx)
	if err != nil {
		return 0, fmt.Errorf("count effects: %w", err)
	}
	f()
	retry.Sleep(ctx, p.config.Settle)
	after, err := p.config.Effects(ctx)
	if err != nil {
		return 0, fmt.Errorf("count effects: %w", err)
	}
	return after - before, nil
}

// serve serves a handler on a port of this machine until stop is called.
func serve(ctx context.Context, h http.Handler) (address string, stop func(), err error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.Serve(l) // it ends with stop
	}()
	return l.Addr().String(), func() {
		_ = server.Close()
		<-ended
	}, nil
}

// at is a URL at another address of this machine.
func at(address, text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	u.Scheme, u.Host = "http", address
	return strings.ReplaceAll(u.String(), url.PathEscape(New), New)
}

// target is the method and the URL for people: no password, no values of a query.
func (c *Config) target() string {
	u, err := url.Parse(c.Request.URL)
	if err != nil {
		return c.Request.Method
	}
	text := c.Request.Method + " " + u.Scheme + "://" + u.Host + u.EscapedPath()
	if u.RawQuery != "" {
		text += "?…"
	}
	return text
}
