package selectortest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// condition is a filter as a user types it, and what it means.
type condition struct {
	name, value string
	holds       func(*record) bool
}

// query is a selector: all of its conditions must hold.
type query []condition

func (q query) get(name string) string { return q.form().Get(name) }

func (q query) form() url.Values {
	form := url.Values{}
	for _, c := range q {
		form.Add(c.name, c.value)
	}
	return form
}

func (q query) flags() (flags []string) {
	for _, c := range q {
		flags = append(flags, "--"+strings.ReplaceAll(c.name, "_", "-")+"="+c.value)
	}
	return flags
}

// within returns the query without the states that a command rejects. If none remains, it names the first allowed one.
func (q query) within(allowed ...string) query {
	if q.get("state") == "" {
		return q
	}
	named := slices.DeleteFunc(strings.Split(q.get("state"), ","), func(state string) bool { return !slices.Contains(allowed, state) })
	if len(named) == 0 {
		named = allowed[:1]
	}
	return append(slices.DeleteFunc(slices.Clone(q), func(c condition) bool { return c.name == "state" }), inState(named...))
}

// matching returns the records that satisfy a query. Expired records need their state to be named.
func (s *Store) matching(q query) (found []record) {
	for _, r := range s.records {
		if (r.state != "expired" || q.get("state") != "") && !slices.ContainsFunc(q, func(c condition) bool { return !c.holds(&r) }) {
			found = append(found, r)
		}
	}
	return found
}

func inState(names ...string) condition {
	return condition{"state", strings.Join(names, ","), func(r *record) bool { return slices.Contains(names, r.state) }}
}

func containing(text string) condition {
	return condition{"contains", text, func(r *record) bool {
		inHistory := r.history && r.failure == "" && strings.Contains(earlierError, text)
		return strings.Contains(r.key(), text) || strings.Contains(r.result, text) || inHistory
	}}
}

func inScope(scope string) condition {
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(scope, "*", ".*") + "$")
	return condition{"scope", scope, func(r *record) bool { return pattern.MatchString(r.scope) }}
}

// conditions returns one random condition of each name.
func (s *Store) conditions(rng *rand.Rand) query {
	scope, failure := pick(rng, append(scopes(), "charge:*", "*o*")...), pick(rng, "declined", "exit 1", "<full>", "e")
	prefix := pick(rng, "charge", "charge:acme", "charge:acme/", "charge/order-1", "job/a/", "j")
	glob := pick(rng, "*", "charge*/order-?", "*/a/*", "job*1?", "*ü*")
	pattern := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(glob) + "$")
	id := pick(rng, s.records...).id
	hash := sha256.Sum256([]byte(id))
	someKinds := slices.Compact([]string{pick(rng, kinds()...), pick(rng, kinds()...)})
	older, since, within := 1+rng.IntN(30), 5+rng.IntN(40), 5+rng.IntN(40)
	cutoff := func(hours int) string {
		return pick(rng, fmt.Sprint(max(hours, -hours), "h"), s.at(hours).UTC().Format(time.RFC3339))
	}
	return query{
		inScope(scope),
		{"prefix", prefix, func(r *record) bool { return strings.HasPrefix(r.key(), prefix) }},
		{"match", glob, func(r *record) bool { return pattern.MatchString(r.key()) }},
		pick(rng, withID(id), condition{"id", hex.EncodeToString(hash[:6]), func(r *record) bool { return r.id == id }}),
		{"kind", strings.Join(someKinds, ","), func(r *record) bool { return slices.Contains(someKinds, r.kind) }},
		inState(slices.Compact([]string{pick(rng, states()...), pick(rng, states()...)})...),
		olderThan(older, cutoff(-older)),
		{"since", cutoff(-since), func(r *record) bool { return r.active < since }},
		{"expires_within", cutoff(within), func(r *record) bool { return r.expires < within }},
		{"failing_for", cutoff(-older), func(r *record) bool { return r.failingFor(older) }},
		{"error", failure, func(r *record) bool { return strings.Contains(r.failure, failure) }},
		containing(pick(rng, texts()...)),
	}
}

// queries returns each condition and each text alone, all states together, two patterns of scopes, the selectors
// that distinguish the keys of jobs, and then n random combinations.
func (s *Store) queries(n int) (all []query) {
	rng := rand.New(rand.NewPCG(s.seed, 1))
	for _, c := range s.conditions(rng) {
		all = append(all, query{c})
	}
	all = append(all, query{inState(states()...)}, query{inScope("*:acme")}, query{inScope("*o*")})
	all = append(all, query{withID("ada")}, query{withID("ada@acme.example")}, query{olderThan(jobAge/2, fmt.Sprint(jobAge/2, "h"))})
	for _, text := range texts() {
		all = append(all, query{containing(text)})
	}
	for range n {
		q := s.conditions(rng)
		rng.Shuffle(len(q), func(i, j int) { q[i], q[j] = q[j], q[i] })
		all = append(all, q[:2+rng.IntN(3)])
	}
	return all
}
