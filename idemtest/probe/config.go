package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// New stands in the URL, the headers and the body of a [Request] for what must be new whenever something new is to be done,
// such as the number of an order. It is replaced by twelve digits that are the same in every repeat of a key. It may stand in
// Config.OtherBody, too.
const New = "{{new}}"

// Request is a request that does the work, as a client sends it.
type Request struct {
	Method string // POST if empty
	URL    string // absolute; with Config.Handler only the path is used
	Header http.Header
	Body   []byte
}

// Config says what is sent and what else is known of the service. Only Request is required.
type Config struct {
	// Request is sent under many keys and must succeed under each of them. If it has a key already, that is replaced by new
	// ones, which are in quotes if it was.
	Request Request
	// Handler is served on a port of this machine while Run works, in place of the host in Request.URL.
	Handler http.Handler
	// KeyHeader is the header of the key: Idempotency-Key if empty.
	KeyHeader string

	// Effects counts what the service has done, such as the rows of a table. Nobody else may use the service meanwhile. With
	// nil the answers have to tell.
	Effects func(context.Context) (int64, error)
	// SkipUncounted reports "hang-up", "cut-off" and "outage" as Skipped instead of Unclear if only Effects could judge them.
	// They still run, and report the faults that the responses reveal.
	SkipUncounted bool
	// Settle is how long after an answer Effects is asked, for a service that does its work later. Zero is at once.
	Settle time.Duration

	// OtherBody is another content that the service accepts, too. Nil leaves out the check "content".
	OtherBody []byte
	// OtherTenant are the credentials of another client, which replace headers of Request. Nil leaves out the check "tenant".
	OtherTenant http.Header
	// Restart restarts the service and may return before that is up again. Nil leaves out the check "restart".
	Restart func(context.Context) error
	// Outage makes the service fail, by taking something away from it that it needs, and with down == false ends that. It is
	// always ended. Nil leaves out the check "outage".
	Outage func(ctx context.Context, down bool) error

	// Connections is how many send the same request at once, 2 to 100. Zero is 10.
	Connections int
	// Timeout is how long an answer may take, and how long a service may refuse a key as in progress. Zero is 10 seconds.
	Timeout time.Duration
	// Ignore are names of headers and of members of a JSON answer that may differ between two answers to one request. Ids of
	// requests and traces, dates and durations need not be named.
	Ignore []string
	// Checks are the names of those to make. Nil makes all for which there is what they need.
	Checks []string
	// TLS is for services with certificates of their own. Nil is the default of crypto/tls.
	TLS *tls.Config
	// OnCheck is called before each check with its name. It may be nil.
	OnCheck func(name string)
}

const (
	defaultKeyHeader   = "Idempotency-Key"
	defaultConnections = 10
	mostConnections    = 100
	defaultTimeout     = 10 * time.Second
)

// Validate reports what is wrong with a Config. Run does so, too.
func (c Config) Validate() error {
	_, err := c.complete()
	return err
}

// complete returns c with its defaults, or what is wrong with it.
func (c Config) complete() (Config, error) {
	setDefault(&c.Request.Method, http.MethodPost)
	setDefault(&c.KeyHeader, defaultKeyHeader)
	setDefault(&c.Connections, defaultConnections)
	setDefault(&c.Timeout, defaultTimeout)
	if c.Connections < 2 || c.Connections > mostConnections {
		return c, fmt.Errorf("%d connections: it takes 2 to %d", c.Connections, mostConnections)
	}
	if c.Timeout < 0 || c.Settle < 0 {
		return c, errors.New("a duration is negative")
	}
	switch c.Request.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return c, fmt.Errorf("%s changes nothing and can always be sent again: give a request that does something", c.Request.Method)
	}
	u, err := url.Parse(c.Request.URL)
	switch {
	case err != nil:
		return c, errors.New("the URL cannot be read") // what it holds may be secret
	case c.Handler == nil && (u.Scheme != "http" && u.Scheme != "https" || u.Host == ""):
		return c, errors.New("the URL must begin with http:// or https:// and a host")
	case u.User != nil:
		return c, errors.New("the URL has a user and a password: give them in the header Authorization")
	}
	for _, name := range c.Checks {
		if !slices.Contains(Checks(), name) {
			return c, fmt.Errorf("there is no check %q: there are %s", name, strings.Join(Checks(), ", "))
		}
	}
	_, err = c.newRequest(context.Background(), intent{Request: c.Request}) // nothing has been sent if it cannot be made
	return c, err
}

func setDefault[T comparable](value *T, initial T) {
	if *value == *new(T) {
		*value = initial
	}
}
