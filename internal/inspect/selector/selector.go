// Package selector selects records for idemctl, the admin API and the web UI. All three use one type, so they select the same records.
package selector

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Selector is a set of conditions, all of which must hold. The zero value selects every record.
type Selector struct {
	Scope         string // * stands for any characters of the scope
	Prefix        string
	Match         string // a glob for the whole key
	ID            string // see matchesID and hashedID
	Kinds, States []string
	// OlderThan bounds the last change, Since the last activity,
	// ExpiresWithin the expiry, and FailingFor the first failure of a key that is still failing.
	OlderThan, Since, ExpiresWithin, FailingFor human.Cutoff
	// Error is text in the recorded error, and Contains is text in the key, the result, a step,
	// an operator's reason or an earlier error. Error never selects completed work, which a purge
	// would let run again.
	Error, Contains string
}

// States are the states that a record can be in, as shown.Found names them.
func States() []string { return shown.Names(shown.All()...) }

// Condition is one condition of a Selector as text.
type Condition struct {
	// Name is that of its parameter in a URL. Its flag has a hyphen instead of the underscore.
	Name, Value string
}

// Flag returns the name of the condition's flag, without the dashes.
func (c Condition) Flag() string { return strings.ReplaceAll(c.Name, "_", "-") }

// All returns every condition. One that is not set has an empty value.
func (s *Selector) All() []Condition {
	return []Condition{
		{"scope", s.Scope}, {"prefix", s.Prefix}, {"match", s.Match}, {"id", s.ID},
		{"kind", strings.Join(s.Kinds, ",")}, {"state", strings.Join(s.States, ",")},
		{"older_than", s.OlderThan.String()}, {"since", s.Since.String()}, {"expires_within", s.ExpiresWithin.String()},
		{"failing_for", s.FailingFor.String()}, {"error", s.Error}, {"contains", s.Contains},
	}
}

// IsList reports whether the condition may be repeated, because its values add up.
func (c Condition) IsList() bool { return c.Name == "kind" || c.Name == "state" }

// Conditions returns the conditions that are set.
func (s *Selector) Conditions() []Condition {
	return slices.DeleteFunc(s.All(), func(c Condition) bool { return c.Value == "" })
}

// Empty reports whether the selector selects every record.
func (s *Selector) Empty() bool { return len(s.Conditions()) == 0 && len(s.Kinds)+len(s.States) == 0 }

// Parse returns the selector of a URL's query. An empty parameter counts as absent, and a date without a zone is in UTC.
// Only a list may be repeated.
func Parse(form url.Values) (Selector, error) {
	form, err := Merge(form)
	if err != nil {
		return Selector{}, err
	}
	s := Selector{
		Scope: form.Get("scope"), Prefix: form.Get("prefix"), Match: form.Get("match"), ID: form.Get("id"),
		Error: form.Get("error"), Contains: form.Get("contains"),
	}
	if text := form.Get("state"); text != "" {
		s.States = human.SplitList(strings.ToLower(text))
	}
	if text := form.Get("kind"); text != "" {
		s.Kinds = Kinds(text)
	}
	for name, cutoff := range map[string]*human.Cutoff{
		"older_than": &s.OlderThan, "since": &s.Since, "expires_within": &s.ExpiresWithin, "failing_for": &s.FailingFor,
	} {
		text := form.Get(name)
		if text == "" {
			continue
		}
		if *cutoff, err = human.ParseCutoff(text, time.UTC); err != nil {
			return s, fmt.Errorf("%s: %w", name, err)
		}
		if cutoff.IsZero() && name != "older_than" { // every record is older than 0
			return s, fmt.Errorf("%s: %w", name, ErrZero)
		}
	}
	return s, s.Validate()
}

// Merge returns the conditions of a query with one value each. It joins the values of a repeated
// list, and rejects any other repeated condition.
func Merge(form url.Values) (url.Values, error) {
	merged := url.Values{}
	for _, c := range new(Selector).All() {
		if len(form[c.Name]) > 1 && !c.IsList() {
			return nil, fmt.Errorf("%s %w", c.Name, ErrRepeated)
		}
		values := slices.DeleteFunc(slices.Clone(form[c.Name]), func(value string) bool { return value == "" })
		merged.Set(c.Name, strings.Join(values, ","))
	}
	return merged, nil
}

// ErrRepeated follows the name of a condition of which all values but one would be dropped.
var ErrRepeated = errors.New("is given more than once, but takes one value")

// Kinds returns the kinds in a list, and the list itself, since a kind may contain a comma.
func Kinds(text string) []string {
	kinds := slices.DeleteFunc(human.SplitList(text), func(kind string) bool { return kind == "" })
	if !slices.Contains(kinds, text) {
		kinds = append(kinds, text)
	}
	return kinds
}

// ErrZero rejects a duration that would count as no condition at all.
var ErrZero = errors.New("the duration must be positive")

// Validate returns an error for a malformed condition. The error begins with the condition's name.
func (s *Selector) Validate() error {
	if s.Scope != "" {
		if err := (idem.Key{Scope: strings.ReplaceAll(s.Scope, "*", "x"), ID: "id"}).Validate(); err != nil {
			return fmt.Errorf("scope %q: %w", s.Scope, err)
		}
	}
	if _, err := path.Match(s.Match, ""); err != nil {
		return fmt.Errorf("match: %q is not a valid pattern", s.Match)
	}
	for _, state := range s.States {
		if !slices.Contains(States(), state) {
			return fmt.Errorf("state: unknown state %q: use %s", state, strings.Join(States(), ", "))
		}
	}
	return nil
}

// OneScope reports whether the selector names a scope, and not a pattern.
func (s *Selector) OneScope() bool { return s.Scope != "" && !strings.Contains(s.Scope, "*") }

// CoversScope reports whether the conditions Scope and Prefix admit keys of a scope.
func (s *Selector) CoversScope(scope string) bool {
	prefix, _, whole := strings.Cut(s.Prefix, "/")
	return s.matchesScope(scope) && (scope == prefix || !whole && strings.HasPrefix(scope, prefix))
}

func (s *Selector) matchesScope(scope string) bool {
	return s.Scope == "" || s.Scope == scope || !s.OneScope() && matchGlob(s.Scope, scope)
}
