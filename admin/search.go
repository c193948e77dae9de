package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/keyid"
	"github.com/idembolt/idem/internal/kind"
	"github.com/idembolt/idem/internal/spelling"
)

// searchTime is how long one part of a search reads: a file that no service holds is kept from others meanwhile.
const searchTime = 200 * time.Millisecond

// Filter selects records by what they are. The zero value selects all.
type Filter struct {
	State string // see Found; in any case, or several separated by commas
	Kind  string // see idem.WithKind; or several separated by commas
	ID    string // the id of a key in any scope, or its id_hash from a log line
}

func (f *Filter) selector() func(*Found) bool {
	states := spelling.List(strings.ToLower(f.State))
	kinds := kindsOf(f.Kind)
	return func(found *Found) bool {
		return (f.State == "" || slices.Contains(states, found.State)) && (f.Kind == "" || slices.Contains(kinds, found.Kind)) &&
			keyid.Matches(f.ID, found.Key.ID)
	}
}

// kindsOf returns the kinds in a list, and text itself, since a kind may contain a comma.
func kindsOf(text string) []string {
	return append(slices.DeleteFunc(spelling.List(text), func(kind string) bool { return kind == "" }), text)
}

// Part is what a search has met in a moment.
type Part struct {
	Found []Found
	// Seen counts the records that were looked at, by their State. What holds a part of a large value is no record of
	// its own.
	Seen map[string]int
	// Kinds counts all of them by their Kind.
	Kinds map[string]int
	// Next is where to go on, as Query.After; "" at the end.
	Next string
}

// Search looks for up to limit records. It may return before it has found one: go on from Next.
func Search(ctx context.Context, s idem.Store, judge Judge, q idem.Query, f Filter, limit int) (Part, error) {
	p, size, began := Part{Seen: make(map[string]int), Kinds: make(map[string]int)}, 0, time.Time{}
	selects := f.selector()
	for rec, err := range s.Scan(ctx, q) {
		if err != nil && rec.Key == (idem.Key{}) {
			return p, err
		}
		if began.IsZero() { // a memory store sorts its keys first, which could leave time for only one record
			began = time.Now()
		}
		found := judge.Look(ctx, rec, err)
		if p.Kinds[found.Kind]++; !kind.Unlisted(found.BuiltinKind()) {
			p.Seen[found.State]++
		}
		if selects(&found) {
			p.Found, size = append(p.Found, found), size+held(&rec)
		}
		// Not after a damaged record, whose key may be none to go on from.
		if err == nil && (len(p.Found) >= limit || size >= pageBytes || time.Since(began) > searchTime) {
			p.Next = rec.Key.String()
			break
		}
	}
	return p, nil
}

// held is how many bytes of results a record holds.
func held(rec *idem.Record) int {
	n := len(rec.Value)
	for _, step := range rec.Steps {
		n += len(step.Value)
	}
	return n
}

// IsPart reports whether the record holds a part of the value of another one, which it comes and goes with.
func (f *Found) IsPart() bool { return idem.IsPart(f.BuiltinKind()) }

// Search is the function Search in the service: only what it has found is sent. Limit is at most 1000.
func (c *Client) Search(ctx context.Context, q idem.Query, f Filter, limit int) (Part, error) {
	part, err := c.page(ctx, q, f, limit)
	// An older service ignores the id, and finds nothing for a list of states.
	missed := Filter{ID: f.ID}
	if states := spelling.List(f.State); len(states) > 1 && len(part.Found) == 0 && slices.ContainsFunc(states, func(s string) bool { return part.Seen[s] > 0 }) {
		missed.State, f.State = f.State, ""
		part, err = c.page(ctx, q, f, limit)
	}
	selects := missed.selector()
	part.Found = slices.DeleteFunc(part.Found, func(found Found) bool { return !selects(&found) })
	return part, err
}
