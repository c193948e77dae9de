// Package proxy puts the middleware of idemhttp in front of a service that is
// reached over HTTP: its configuration and its server.
package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

const (
	// DefaultListen is where a proxy listens unless it is told.
	DefaultListen = "127.0.0.1:8080"
	// DefaultTimeout is how long a protected request may take unless it is said.
	DefaultTimeout = 5 * time.Minute
	// DefaultDrain is how long a stopping proxy waits for running requests by default.
	DefaultDrain = 30 * time.Second
)

// Config is what a proxy does. Make one with NewConfig or Parse, change it, and
// call Validate before it is used.
type Config struct {
	Listen string   // host:port
	To     *url.URL // of the service
	// Scope is the fixed part of the scope of keys, ScopeHeader the name of the
	// request header that holds the tenant. One of them is required.
	Scope       string
	ScopeHeader string
	// Credentials are the request headers that repeats are compared by, beside what
	// they ask for. An empty list means none, and the single name "usual" means
	// usualCredentials. If it is nil, each route must identify its callers in another way.
	Credentials []string
	// Origins are those of the web pages whose browsers may use the service through
	// the proxy (CORS): "https://shop.example", or "*" for all, without credentials.
	Origins []string
	// ErrorFormat names how the proxy's own answers are written: see ErrorFormats.
	ErrorFormat string
	// Policies are the presets and those of the file, by name.
	Policies map[string]idem.Policy
	// Routes are what is protected. Without any, every path is.
	Routes []Route

	// What holds for routes that do not say otherwise.
	Policy   string // a name; "" leaves the choice to idemhttp
	Optional bool   // requests without a key pass
	Timeout  time.Duration

	FailOpen bool // requests pass while the store cannot be used
	Drain    time.Duration

	// The file's values for the global flags, if it has any.
	DB          string
	LockTimeout *time.Duration

	policyAt place // of Policy, if the file sets it
}

// Route is a set of requests that are protected.
type Route struct {
	// Pattern is as the user wrote it: see muxPattern. Without a method it has those of idemhttp.
	Pattern string
	Policy  string // a name; "" means Config.Policy
	Scope   string // in place of Config.Scope, if it is not ""

	scopeHeader string   // replaces Config.ScopeHeader if it is not ""; noScopeHeader turns that off
	credentials []string // replace Config.Credentials if they are not nil

	verification verification
	maxBody      *int64 // nil means the default

	options     []idemhttp.Option
	keyHeader   string // "" means the default
	compareAll  bool   // compare-fields is written as "all"
	compareNone bool   // compare-fields is "none"
	notWebhook  bool   // webhook is written as false
	keyFields   bool   // key-fields is set
	freeOn      bool   // free-on differs from the default
	webhook     webhook
	at          place
}

// NewConfig returns a configuration with the defaults, which lacks the service,
// the scope and the identity of callers.
func NewConfig() *Config {
	return &Config{Listen: DefaultListen, Policies: presets(), Timeout: DefaultTimeout, Drain: DefaultDrain, ErrorFormat: defaultFormat}
}

// presets are the policies that need no definition.
func presets() map[string]idem.Policy {
	return map[string]idem.Policy{"payments": idem.Payments, "orders": idem.Orders, "api": idem.API}
}

// Preset names the policies that need no definition.
func Preset() []string { return slices.Sorted(maps.Keys(presets())) }

// place is where something was written: in a line of a file, or in a flag.
type place struct {
	name string // of the file, or the flag
	line int    // 0 for a flag
}

func (p place) String() string {
	if p.line == 0 {
		return p.name
	}
	return fmt.Sprintf("%s:%d", p.name, p.line)
}

// Error is one thing that is wrong with a configuration. Its text begins with the
// file and the line, or with the flag.
type Error struct {
	at  place
	err error
}

func (e *Error) Error() string { return e.at.String() + ": " + e.err.Error() }

// Errors takes apart what Parse and Validate return, so that each error can be
// printed on a line.
func Errors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	return []error{err}
}

// Validate returns all that is wrong with the configuration as a whole, or nil. It reads the routes' secret files.
func (c *Config) Validate() error {
	var errs []error
	if c.To == nil {
		errs = append(errs, errors.New("no upstream service specified: give --to http://127.0.0.1:3000, or to: in the file"))
	} else if loops(c.Listen, c.To) {
		errs = append(errs, fmt.Errorf("it would forward to itself: %s is where it listens", c.To))
	}
	if c.Timeout <= 0 {
		errs = append(errs, errors.New("--timeout must be longer than 0"))
	}
	if err := c.checkPolicyName(c.Policy); c.Policy != "" && err != nil {
		errs = append(errs, &Error{cmp.Or(c.policyAt, place{name: "--policy"}), err})
	}
	if err := c.checkScope(); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(slices.Concat(errs, c.checkRoutes(), c.checkOptions(), c.loadVerification(), c.checkCallers())...)
}
