package probe

import (
	"context"
	"fmt"
	"slices"
)

// check is one rule of idempotent requests, and how a service is held to it.
type check struct {
	name string
	sent func(*Config) string
	// requests is how many are sent, the last of them up to mostTries times if waits. works is how often a service that is right
	// does the work at most.
	requests func(*Config) int
	waits    bool
	works    int
	// lacks says why the check cannot be made, or "".
	lacks  func(*Config) string
	draft  string // what the IETF draft asks for
	stripe string // what Stripe does
	run    func(context.Context, *prober, *finding) error
}

const notSaid = "unspecified"

// checks are all there are, in the order in which they are made: those that may take a service down come last.
func checks() []check {
	return []check{
		{
			name: "repeat", sent: says("the same request 3 times, one after the other"), requests: number(2), lacks: nothing, run: repeat,
			draft:  "a response that is consistent with the completed operation",
			stripe: "the same status and body, with Idempotent-Replayed: true",
		},
		{
			name: "concurrent",
			sent: func(c *Config) string {
				return fmt.Sprintf("the same request on %d connections at once", c.Connections)
			},
			requests: func(c *Config) int { return c.Connections + 1 }, waits: true, works: 1, lacks: nothing, run: concurrent,
			draft:  "409 while the first one is being processed",
			stripe: "409, which is not stored: the request can be tried again",
		},
		{
			name: "content", sent: says("another content under a used key, and under a new one"), requests: number(5), works: 2, run: content,
			lacks:  lacksIf(func(c *Config) bool { return c.OtherBody == nil || slices.Equal(c.OtherBody, c.Request.Body) }, "needs another content that the service accepts"),
			draft:  "422",
			stripe: "400 with an idempotency_error",
		},
		{
			name: "hang-up", sent: says("a request whose client hangs up, and its retry"), requests: number(2), waits: true, works: 1, lacks: nothing, run: hangUp,
			draft:  "the result of the first one, or 409 until that is there",
			stripe: "the retry is safe: nothing is done a second time",
		},
		{
			name: "cut-off", sent: says("half a request, and then all of it"), requests: number(2), waits: true, works: 1, run: cutOff,
			lacks:  lacksIf(func(c *Config) bool { return len(c.Request.Body) < 2 }, "needs a request with a body"),
			draft:  notSaid,
			stripe: "a request rejected before execution is not stored",
		},
		{
			name: "no-key", sent: says("2 requests without a key"), requests: number(2), works: 2, lacks: nothing, run: noKey,
			draft:  "400 where the operation requires a key",
			stripe: "carried out, without protection",
		},
		{
			name: "empty-key", sent: says("2 requests with an empty key"), requests: number(2), works: 2, lacks: nothing, run: emptyKey,
			draft:  "keys are checked against the published format first",
			stripe: notSaid,
		},
		{
			name: "key-case", sent: says("2 keys that differ only in upper and lower case"), requests: number(3), works: 2, lacks: nothing, run: keyCase,
			draft:  "a key is a string: another string is another request",
			stripe: notSaid,
		},
		{
			name: "long-key", sent: says("2 keys of 255 characters that differ in the last one"), requests: number(2), works: 2, lacks: nothing, run: longKey,
			draft:  "keys are checked against the published format first",
			stripe: "up to 255 characters",
		},
		{
			name: "malformed-key", sent: says("2 keys with bytes beyond ASCII that differ in one"), requests: number(2), works: 2, lacks: nothing, run: malformedKey,
			draft:  "keys are checked against the published format first",
			stripe: notSaid,
		},
		{
			name: "quotes", sent: says("the same key bare and in quotes"), requests: number(2), works: 2, lacks: nothing, run: quotes,
			draft:  "a string of RFC 9651, which is in quotes",
			stripe: "a bare string",
		},
		{
			name: "tenant", sent: says("the same key and content with the credentials of another client"), requests: number(2), works: 2, run: tenant,
			lacks:  lacksIf(func(c *Config) bool { return c.OtherTenant == nil }, "needs the credentials of another client"),
			draft:  "looked up by the key and the client's identity",
			stripe: "keys belong to an account",
		},
		{
			name: "refused", sent: says("a request without its credentials, and then with them"), requests: number(2), waits: true, works: 1, run: refused,
			lacks:  lacksIf(func(c *Config) bool { return len(c.credentials()) == 0 }, "the request has no credentials"),
			draft:  "401, 403 and 429 are for the service to document",
			stripe: "a request rejected before execution is not stored",
		},
		{
			name: "outage", sent: says("a request while the service fails, and its retry afterwards"), requests: number(2), waits: true, works: 1, run: outage,
			lacks:  lacksIf(func(c *Config) bool { return c.Outage == nil }, "needs a way to make the service fail"),
			draft:  "429 and 5xx are for the service to document",
			stripe: "a 500 is stored and replayed; a request rejected before execution is not",
		},
		{
			name: "restart", sent: says("the same request before and after a restart"), requests: number(3), waits: true, works: 1, run: restart,
			lacks:  lacksIf(func(c *Config) bool { return c.Restart == nil }, "needs a way to restart the service"),
			draft:  "a key lasts until its published expiry",
			stripe: "a key lasts 24 hours or more",
		},
	}
}

func says(text string) func(*Config) string { return func(*Config) string { return text } }

func number(n int) func(*Config) int { return func(*Config) int { return n } }

func nothing(*Config) string { return "" }

func lacksIf(lacks func(*Config) bool, what string) func(*Config) string {
	return func(c *Config) string {
		if lacks(c) {
			return what
		}
		return ""
	}
}

// Checks returns the names of all checks, in the order in which they are made.
func Checks() []string {
	var names []string
	for _, c := range checks() {
		names = append(names, c.name)
	}
	return names
}

func (c *Config) wants(name string) bool {
	return len(c.Checks) == 0 || slices.Contains(c.Checks, name)
}

// Plan is what [Run] is going to do to a service.
type Plan struct {
	Target   string `json:"target"`   // the method and the URL, without what may be secret in it
	Requests int    `json:"requests"` // that will be sent at least, to a service that is right
	Most     int    `json:"most"`     // that will be sent at most, to a service that asks to come again each time
	Works    int    `json:"works"`    // how often a service that is right does the work, at most; one without protection does it for each request
	// Checks are those that will be made, with what they send, and those that are left out, with what they lack in Saw.
	Checks []Result `json:"checks"`
}

// Plan says what Run will send with this Config, or what is wrong with that. It sends nothing.
func (c Config) Plan() (*Plan, error) {
	c, err := c.complete()
	if err != nil {
		return nil, err
	}
	plan := &Plan{Target: c.target(), Requests: 2, Works: 2, Checks: []Result{}}
	waits := 0
	for _, one := range checks() {
		if !c.wants(one.name) {
			continue
		}
		planned := Result{Check: one.name, Sent: one.sent(&c), Draft: one.draft, Stripe: one.stripe}
		if planned.Saw = one.lacks(&c); planned.Saw != "" {
			planned.Verdict = Skipped
		} else {
			plan.Requests += one.requests(&c)
			plan.Works += one.works
			if one.waits {
				waits++
			}
		}
		plan.Checks = append(plan.Checks, planned)
	}
	plan.Most = plan.Requests + waits*(mostTries-1)
	return plan, nil
}
