package batch

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule/idset"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// readAhead is how many items wait for the workers. It is small, because an item can be large.
const readAhead = 64

// entry is an item of the sequence.
type entry[T any] struct {
	item     T
	id       string
	position int64
	call     private.Prepared // nil if the item has no key or no fingerprint
	invalid  error            // why the item cannot have a record
}

// ID implements schedule.Item.
func (e entry[T]) ID() string { return e.id }

// Position implements schedule.Item.
func (e entry[T]) Position() int64 { return e.position }

func (e *entry[T]) listed() ledger.Item { return ledger.Item{ID: e.id, Compared: true} }

func (e *entry[T]) fingerprint() (idem.Fingerprint, error) {
	if e.invalid != nil {
		return idem.Fingerprint{}, e.invalid
	}
	return e.call.Fingerprint(), nil
}

// entries yields the items with their ids, and keeps their records from expiring.
func (b *batch[T, R]) entries(items iter.Seq[T], id func(T) string) iter.Seq2[entry[T], error] {
	return func(yield func(entry[T], error) bool) {
		var seen inputs
		var position int64
		err := b.protect(func() error {
			for item := range items {
				position++
				e := entry[T]{item: item, id: id(item), position: position}
				if e.invalid = b.key(e.id).Validate(); e.invalid == nil {
					b.ledger.Keep(e.listed())
					e.call, e.invalid = b.terms.Prepare(b.scope, e.id, item)
				}
				// The record of a completed item rejects another input, so skipping it takes no memory here.
				guarded := e.invalid != nil || !b.terms.RerunOnChange && !seen.ids.Has(e.id) && b.isIndexed(e)
				if !guarded && !seen.add(e.id, e.call.Fingerprint()) {
					e.invalid = fmt.Errorf("%w: an earlier item of the sequence has the same id and another input", idem.ErrMismatch)
				}
				if !yield(e, nil) {
					break
				}
			}
			return nil
		})
		if err != nil {
			yield(entry[T]{}, err)
		}
	}
}

// inputs remembers the first input of each id. Without it, the outcome of a second one would depend on
// whether the first has finished, and under idem.WithRerunOnChange both would run in every call.
type inputs struct{ ids, pairs idset.Set }

// add reports whether the id is new, or has had the same fingerprint.
func (s *inputs) add(id string, fp idem.Fingerprint) bool {
	pair := id + "\x00" + fp.String()
	if s.ids.Has(id) {
		return s.pairs.Has(pair)
	}
	s.ids.Add(id)
	s.pairs.Add(pair)
	return true
}

// postponed is a schedule.Postponed in memory, because an item need not be decodable.
type postponed[T any] struct {
	failures []failure[T]
	sorted   bool
}

type failure[T any] struct {
	entry[T]
	at time.Time
}

// Add implements schedule.Postponed.
func (p *postponed[T]) Add(e entry[T], failedAt time.Time) error {
	p.failures = append(p.failures, failure[T]{e, failedAt})
	return nil
}

// Next implements schedule.Postponed.
func (p *postponed[T]) Next() (e entry[T], ok bool, _ error) {
	if !p.sorted {
		slices.SortFunc(p.failures, func(x, y failure[T]) int { return cmp.Or(x.at.Compare(y.at), cmp.Compare(x.position, y.position)) })
		p.sorted = true
	}
	if ok = len(p.failures) > 0; ok {
		e, p.failures = p.failures[0].entry, p.failures[1:]
	}
	return e, ok, nil
}
