package admin

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// searchTime is how long one part of a search reads: a file that no service holds is kept from others meanwhile.
const searchTime = 200 * time.Millisecond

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
func Search(ctx context.Context, judge Judge, q idem.Query, m *selector.Matcher, limit int) (Part, error) {
	s := judge.store
	p, size, began := Part{Seen: make(map[string]int), Kinds: make(map[string]int)}, 0, time.Time{}
	omitted := func(kind, state string, count int) {
		p.Kinds[kind] += count
		p.Seen[state] += count
	}
	for rec, err := range m.Scan(ctx, s, q, omitted) {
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
		if selected, err := p.add(ctx, s, q, m, &found); err != nil {
			return p, err
		} else if selected {
			size += held(&found.Record)
		}
		// Not after a damaged record, whose key may be none to go on from.
		if err == nil && (len(p.Found) >= limit || size >= pageBytes || time.Since(began) > searchTime) {
			p.Next = rec.Key.String()
			break
		}
	}
	return p, nil
}

// add appends a record of the narrowed query if m selects it, with its value only if q asks for that.
func (p *Part) add(ctx context.Context, s idem.Store, q idem.Query, m *selector.Matcher, found *Found) (bool, error) {
	selected, err := m.Selects(ctx, s, &found.Record, found.State)
	if !selected || err != nil {
		return false, err
	}
	if q.OmitValues {
		found.Value = nil
	}
	if n := len(p.Found); n == cap(p.Found) { // append would copy a full page five times over
		p.Found = slices.Grow(p.Found, 3*n)
	}
	p.Found = append(p.Found, *found)
	return true, nil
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
func (f *Found) IsPart() bool { return kind.IsPart(f.BuiltinKind()) }

// Search is the function Search in the service: only what it has found is sent. Limit is at most 1000.
func (c *Client) Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (Part, error) {
	part, err := c.page(ctx, m.Narrow(q), m.Form(), limit)
	// Form omits what it cannot express, and a service ignores the conditions that it does not know,
	// so the client applies them all.
	sent := part.Found
	part.Found = sent[:0]
	for i := 0; i < len(sent) && err == nil; i++ {
		_, err = part.add(ctx, c, q, m, &sent[i])
	}
	return part, err
}
