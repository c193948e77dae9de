package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/spell"
)

// maxRoutes bounds the work of comparing each with the others.
const maxRoutes = 1000

// maxConflicts bounds the conflicts reported, since explaining one parses all earlier routes again.
const maxConflicts = 3

// protectable are the methods that a route may name. Others are refused: a slip
// of the pen would leave a route without protection.
func protectable() []string {
	return []string{http.MethodPost, http.MethodPatch, http.MethodPut, http.MethodDelete}
}

// Set sets what the file calls by a name. The parts of a list have commas between them.
func (c *Config) Set(name, text string) error {
	if name == "policy" {
		c.policyAt = place{}
	}
	return set(c, configSettings(), name, text)
}

// AddRoute adds a route that is written as a pattern with settings behind it, each as
// NAME=VALUE. from is the flag that holds it, policy the name of its policy or "".
func (c *Config) AddRoute(from, text, policy string) error {
	r, errs := parseRoute(place{name: from}, text)
	errs = slices.Insert(errs, 0, r.wrong(r.checkPattern()))
	if policy != "" && r.Policy != "" {
		errs = append(errs, r.wrong(fmt.Errorf("it has two policies, %s and %s", r.Policy, policy)))
	}
	r.Policy = cmp.Or(policy, r.Policy)
	c.Routes = append(c.Routes, r)
	conceal(text, errs)
	return errors.Join(errs...)
}

// parseRoute reads the syntax of --route. It checks the settings but not the pattern.
func parseRoute(at place, text string) (r Route, errs []error) {
	words := strings.Fields(text)
	end := 1 + slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "/") })
	if end == 0 {
		end = len(words)
	}
	r = Route{at: at, Pattern: strings.Join(words[:end], " ")}
	seen := make(map[string]bool)
	for _, word := range words[end:] {
		name, value, _ := strings.Cut(word, "=")
		if seen[name] && hasSetting(routeSettings(), name) {
			errs = append(errs, r.wrong(fmt.Errorf("%s is given twice", name)))
		}
		seen[name] = true
		if err := set(&r, routeSettings(), name, value); err != nil {
			errs = append(errs, r.wrong(err))
		}
		if len(errs) > maxErrors {
			break
		}
	}
	return r, errs
}

// wrong is an error about the route, or nil.
func (r *Route) wrong(err error) error {
	if err == nil {
		return nil
	}
	return &Error{r.at, fmt.Errorf("route %.200s: %w", r.Pattern, err)}
}

// method is that of a pattern, "" if it names none.
func method(pattern string) string {
	before, _, _ := strings.Cut(pattern, "/")
	end := strings.IndexAny(before, blanks)
	if end < 0 {
		return ""
	}
	return before[:end]
}

// blanks are what http.ServeMux takes for the end of the method.
const blanks = " \t"

func (r *Route) checkPattern() error {
	pattern, methods := r.Pattern, protectable()
	if r.keyFields {
		methods = append(methods, http.MethodGet)
	}
	name := method(pattern)
	upper := strings.ToUpper(name)
	switch {
	case len(pattern) > maxName:
		return fmt.Errorf("the pattern is longer than %d bytes", maxName)
	case !strings.Contains(pattern, "/"):
		return errors.New("write a path, such as POST /charges")
	case strings.Contains(pattern, `"`): // the mux would take it for a part of the host
		return errors.New("omit the quotes; one in a path is %22")
	case name == "" || slices.Contains(methods, name):
		return register(http.NewServeMux(), pattern, http.NotFoundHandler())
	case slices.Contains(methods, upper):
		return fmt.Errorf("write the method in upper case, %s", upper)
	case upper == http.MethodGet:
		return errors.New("GET changes nothing and always passes: leave the route out, or set key-fields for a callback")
	case slices.Contains([]string{http.MethodHead, http.MethodOptions, http.MethodTrace}, upper):
		return fmt.Errorf("%s changes nothing and always passes: leave the route out", upper)
	}
	return fmt.Errorf("%q cannot be protected, only %s", name, strings.Join(methods, ", "))
}

// register is mux.Handle, which panics for a pattern that is not one and for one
// that conflicts with another.
func register(mux *http.ServeMux, pattern string, h http.Handler) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("it is not a pattern: %s", strings.TrimPrefix(fmt.Sprint(v), fmt.Sprintf("parsing %q: ", pattern)))
		}
	}()
	if pattern, err = muxPattern(pattern); err != nil {
		return err
	}
	mux.Handle(pattern, h)
	return nil
}

// checkRoutes compares the routes with each other and with the policies.
func (c *Config) checkRoutes() []error {
	if len(c.Routes) > maxRoutes {
		return []error{&Error{c.Routes[maxRoutes].at, fmt.Errorf("more than %d routes", maxRoutes)}}
	}
	var errs []error
	mux := http.NewServeMux()
	conflicts := 0
	for i, r := range c.Routes {
		if len(errs) > maxErrors || conflicts == maxConflicts {
			break
		}
		found := []error{r.checkPattern(), r.checkSettings(), (&Config{ScopeHeader: c.ScopeHeaderOf(r)}).checkScopeLength(r.Scope)}
		if r.Policy != "" {
			found = append(found, c.checkPolicyName(r.Policy))
		}
		if found[0] == nil && register(mux, r.Pattern, http.NotFoundHandler()) != nil {
			conflicts++
			found = append(found, conflict(r, c.Routes[:i]))
		}
		for _, err := range found {
			if err != nil {
				errs = append(errs, r.wrong(err))
			}
		}
	}
	return errs
}

// conflict says which of the earlier routes one cannot stand beside.
func conflict(r Route, earlier []Route) error {
	for _, other := range earlier {
		if other.Pattern == r.Pattern {
			return fmt.Errorf("it is already defined: %s", other.at)
		}
		mux := http.NewServeMux()
		if register(mux, other.Pattern, http.NotFoundHandler()) == nil && register(mux, r.Pattern, http.NotFoundHandler()) != nil {
			return fmt.Errorf("a request can match it and %s (%s), and neither is more specific", other.Pattern, other.at)
		}
	}
	return errors.New("it conflicts with another")
}

// policyName returns name if such a policy exists, and otherwise its lower-case form.
func (c *Config) policyName(name string) string {
	if _, known := c.Policies[name]; known {
		return name
	}
	return strings.ToLower(name)
}

func (c *Config) checkPolicyName(name string) error {
	if _, known := c.Policies[c.policyName(name)]; known {
		return nil
	}
	return fmt.Errorf("unknown policy %q%s", name, didYouMean(name, slices.Sorted(maps.Keys(c.Policies))))
}

// didYouMean is the end of an error about a word: the one that was meant, or else
// all there are.
func didYouMean(word string, words []string) string {
	const most = 64 // comparing is quadratic, and both sides can come from the file
	if len(word) > most || len(words) > most {
		return ""
	}
	if near := spell.Nearest(word, words); near != "" {
		return ": did you mean " + near + "?"
	}
	return ": there are " + strings.Join(words, ", ")
}
