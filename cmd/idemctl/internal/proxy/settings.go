package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/protocol"
)

// setting is something that is said with a name and a text, in the file and in flags. The
// parts of a list have commas between them.
type setting[T any] struct {
	name string
	set  func(target *T, text string) error
}

// set sets what one of the settings calls by name, and returns what is wrong with it.
func set[T any](target *T, settings []setting[T], name, text string) error {
	var names []string
	for _, s := range settings {
		names = append(names, s.name)
		if s.name != name {
			continue
		}
		if text == "" {
			return fmt.Errorf("%s has no value: want a string or a list of strings", name)
		}
		if err := s.set(target, text); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
	return fmt.Errorf("unknown setting %q%s", name, didYouMean(name, names))
}

func hasSetting[T any](settings []setting[T], name string) bool {
	return slices.ContainsFunc(settings, func(s setting[T]) bool { return s.name == name })
}

func configSettings() []setting[Config] {
	return []setting[Config]{
		{"listen", func(c *Config, v string) error { c.Listen = v; return checkListen(v) }},
		{"to", func(c *Config, v string) (err error) { c.To, err = parseTarget(v); return err }},
		{"scope", func(c *Config, v string) error { c.Scope = v; return checkScopeName(v) }},
		{"scope-header", func(c *Config, v string) error { c.ScopeHeader = v; return checkScopeHeader(v) }},
		{"credentials", func(c *Config, v string) (err error) { c.Credentials, err = parseCredentials(v); return err }},
		{"cors-origin", func(c *Config, v string) (err error) { c.Origins, err = parseOrigins(v); return err }},
		{"error-format", func(c *Config, v string) error {
			c.ErrorFormat, _ = human.MatchWord(v, ErrorFormats()...)
			return checkErrorFormat(c.ErrorFormat)
		}},
		{"policy", func(c *Config, v string) error { c.Policy = v; return nil }},
		{"timeout", func(c *Config, v string) (err error) { c.Timeout, err = duration(v); return err }},
		{"optional-key", func(c *Config, v string) (err error) { c.Optional, err = boolean(v); return err }},
		{"fail-open", func(c *Config, v string) (err error) { c.FailOpen, err = boolean(v); return err }},
		{"drain", func(c *Config, v string) (err error) { c.Drain, err = duration(v); return err }},
		{"db", func(c *Config, v string) error { c.DB = v; return nil }},
		{"lock-timeout", func(c *Config, v string) error { d, err := duration(v); c.LockTimeout = &d; return err }},
	}
}

func policySettings() []setting[idem.Policy] {
	interrupted := oneOf(map[string]idem.Recovery{"fail": idem.FailClosed(), "rerun": idem.Rerun()})
	durability := oneOf(map[string]idem.Durability{"strict": idem.Strict, "relaxed": idem.Relaxed})
	return []setting[idem.Policy]{
		{"retention", func(p *idem.Policy, v string) error {
			retention, err := duration(v)
			*p = idem.Internal.ChooseRetention(*p, retention)
			return err
		}},
		{"lease", func(p *idem.Policy, v string) error {
			lease, err := duration(v)
			*p = idem.Internal.ChooseLease(*p, lease)
			return err
		}},
		{"retry-window", func(p *idem.Policy, v string) (err error) { p.RetryWindow, err = durationOrNone(v); return err }},
		{"interrupted", func(p *idem.Policy, v string) (err error) { p.OnInterrupted, err = interrupted(v); return err }},
		{"durability", func(p *idem.Policy, v string) (err error) { p.Durability, err = durability(v); return err }},
	}
}

func routeSettings() []setting[Route] {
	return append([]setting[Route]{
		{"policy", func(r *Route, v string) error { r.Policy = v; return nil }},
		{"key", option(idemhttp.MissingKey, oneOf(map[string]idemhttp.Missing{"required": idemhttp.Require, "optional": idemhttp.Allow}))},
		{"timeout", option(idemhttp.HandlerTimeout, duration)},
		{"wait", option(idemhttp.MaxWait, duration)},
		{"max-body", func(r *Route, v string) error {
			n, err := human.ParseSize(v)
			r.maxBody = &n
			return cmp.Or(err, r.use(idemhttp.MaxBody(n)))
		}},
		{"max-response", func(r *Route, v string) error {
			n, err := human.ParseSize(v)
			if n > maxResponse {
				err = fmt.Errorf("%s is too large: at most %d bytes", v, maxResponse)
			}
			r.options = append(r.options, idemhttp.MaxStored(n), idemhttp.MaxResponse(int(min(n, heldBytes))))
			return err
		}},
		{"store-body", option(idemhttp.StoreBody, oneOf(map[string]idemhttp.Keep{"always": idemhttp.Always, "never": idemhttp.Never}))},
		{"store-headers", func(r *Route, v string) error { return r.use(idemhttp.StoreHeaders(human.SplitList(v)...)) }},
		{"free-on", func(r *Route, v string) error {
			codes, err := statuses(v)
			r.freeOn = !slices.Equal(slices.Sorted(slices.Values(codes)), protocol.FreeingStatuses())
			return cmp.Or(err, r.use(idemhttp.FreeOn(codes...)))
		}},
		{"key-header", func(r *Route, v string) error {
			if !strings.EqualFold(v, idemhttp.HeaderKey) {
				r.keyHeader = v
			}
			return r.use(idemhttp.KeyHeader(v))
		}},
		{"scope", func(r *Route, v string) error { r.Scope = v; return checkScopeName(v) }},
		{"scope-header", func(r *Route, v string) error { r.scopeHeader = v; return checkScopeHeader(v) }},
		{"credentials", func(r *Route, v string) (err error) { r.credentials, err = parseCredentials(v); return err }},
	}, slices.Concat(webhookSettings(), verificationSettings())...)
}

// option sets what the middleware has as an option.
func option[V any](option func(V) idemhttp.Option, parse func(string) (V, error)) func(*Route, string) error {
	return func(r *Route, text string) error {
		value, err := parse(text)
		if err != nil {
			return err
		}
		return r.use(option(value))
	}
}

func (r *Route) use(option idemhttp.Option) error {
	r.options = append(r.options, option)
	return accepted(option)
}

// accepted returns what the middleware has against options, without their name there.
func accepted(options ...idemhttp.Option) error {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		return err
	}
	defer g.Close()
	nobody := func(*http.Request) (string, error) { return "", nil }
	if _, err = idemhttp.New(g, nobody, options...); err == nil {
		return nil
	}
	_, rule, _ := strings.Cut(strings.TrimPrefix(err.Error(), "idemhttp: "), ": ")
	return errors.New(rule)
}

// checkOptions returns what the middleware has against each route's settings in combination.
func (c *Config) checkOptions() []error {
	words := strings.NewReplacer("KeyFields", "key-fields", "IgnoreFields", "ignore-fields", "CompareFields", "compare-fields")
	var errs []error
	for _, r := range c.Routes {
		if err := accepted(r.options...); err != nil && len(errs) < maxErrors {
			errs = append(errs, r.wrong(errors.New(words.Replace(err.Error()))))
		}
	}
	return errs
}

// checkPolicy returns what is wrong with a policy, in the words of the file.
func checkPolicy(p idem.Policy) error {
	err := p.Validate()
	var broken *idem.PolicyError
	if !errors.As(err, &broken) {
		return err
	}
	words := strings.NewReplacer("RetryWindow", "retry-window", "Retention", "retention", "Lease", "lease", "Durability", "durability")
	return errors.New(words.Replace(broken.Field + " " + broken.Rule))
}

func oneOf[T any](choices map[string]T) func(string) (T, error) {
	return func(word string) (T, error) {
		word, known := human.MatchWord(word, slices.Collect(maps.Keys(choices))...)
		value := choices[word]
		if !known {
			return value, fmt.Errorf("%q is not known: use %s", word, strings.Join(slices.Sorted(maps.Keys(choices)), " or "))
		}
		return value, nil
	}
}

func duration(text string) (time.Duration, error) {
	d, err := human.ParseDuration(text)
	if d < 0 {
		err = fmt.Errorf("invalid duration %q: it is negative", text)
	}
	return d, err
}

func durationOrNone(text string) (time.Duration, error) {
	if _, none := human.MatchWord(text, "none"); none {
		return 0, nil
	}
	return duration(text)
}

func boolean(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "yes", "on", "1":
		return true, nil
	case "false", "no", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is not known: use true or false", text)
}

func statuses(text string) ([]int, error) {
	var all []int
	for _, word := range human.SplitList(text) {
		status, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("%q is not a status: write numbers such as 400", word)
		}
		all = append(all, status)
	}
	return all, nil
}
