package selector

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// PartTime is how long one part of a search reads: a file that no service holds is kept from others meanwhile.
const PartTime = 200 * time.Millisecond

// PartBytes is how many bytes of results end a part.
const PartBytes = 4 << 20

// Part is what a search has met in a moment.
type Part struct {
	Found []shown.Found
	// Seen counts the records that were looked at, by their State. What holds a part of a large value is no record of
	// its own.
	Seen map[string]int
	// Kinds counts all of them by their Kind.
	Kinds map[string]int
	// Next is where to go on, as Query.After; "" at the end.
	Next string
}

// Search looks for up to limit records. It may return before it has found one: go on from Next.
func Search(ctx context.Context, judge shown.Judge, q idem.Query, m *Matcher, limit int) (Part, error) {
	s := judge.Store()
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
		if selected, err := p.Add(ctx, s, q, m, &found); err != nil {
			return p, err
		} else if selected {
			size += ResultBytes(&found.Record)
		}
		// Not after a damaged record, whose key may be none to go on from.
		if err == nil && (len(p.Found) >= limit || size >= PartBytes || time.Since(began) > PartTime) {
			p.Next = rec.Key.String()
			break
		}
	}
	return p, nil
}

// Add appends a record of the narrowed query if m selects it, with its value only if q asks for that.
func (p *Part) Add(ctx context.Context, s idem.Store, q idem.Query, m *Matcher, found *shown.Found) (bool, error) {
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

// ResultBytes is how many bytes of results a record holds.
func ResultBytes(rec *idem.Record) int {
	n := len(rec.Value)
	for _, step := range rec.Steps {
		n += len(step.Value)
	}
	return n
}
